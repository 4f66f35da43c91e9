//! `shift`: copies values to the output paths given by the specification.

mod apply;
mod spec;
mod write;

pub(crate) use spec::Shift;

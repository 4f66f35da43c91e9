//! `shift`: copies values of the document to where the specification says.

mod apply;
mod spec;
mod write;

pub(crate) use spec::Shift;

//! The cost of every policy in a real edge, on a typical input and on ten times that size.

mod cases;
mod gateway;
mod inputs;
mod load;
mod run;
mod scripts;

pub(crate) use run::{Arguments, run, train};

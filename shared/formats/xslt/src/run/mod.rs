//! Running a stylesheet on a document.

mod builder;
mod execute;
mod keys;
mod number;
mod numbering;
mod output;
mod runner;
mod sort;
mod transform;

pub use transform::Output;

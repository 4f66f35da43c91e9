//! Compiles schema documents.

mod attributes;
mod compiler;
mod complex;
mod elements;
mod identities;
mod simple;

pub(crate) use compiler::compile;

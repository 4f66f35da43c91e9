//! Spectral's dialect of JSONPath, which has `^`, `~` and filters in JavaScript.

mod evaluate;
mod filter;
mod parser;
#[cfg(test)]
mod tests;
mod walk;

pub(crate) use parser::JsonPath;
pub(crate) use walk::Occurrences;

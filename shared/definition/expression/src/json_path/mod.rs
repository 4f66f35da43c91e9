//! JSONPath in the dialect of the reference engine (Jayway).
//!
//! A definite path gives the value, null if only its last member is missing; an indefinite one
//! (wildcard, slice, union, descent, filter) gives a list of all values it finds. A function at the end
//! applies to each of them, but after a descent to all together.

mod evaluate;
mod filter;
mod function;
mod parser;
mod path;
#[cfg(test)]
mod tests;

pub(crate) use path::JsonPath;

//! Compares validation with `xmllint` on generated schemas and documents.
//!
//! `DIFFERENTIAL_CASES` sets the number of schemas per generator. Case `n` is generated from seed `n`. The generators
//! avoid the cases in which libxml2 deviates from the W3C text, and name them.

mod simple_types;
mod structures;
mod tests;

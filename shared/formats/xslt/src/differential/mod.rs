//! Compares transformations with `xsltproc` on generated stylesheets and documents.
//!
//! `DIFFERENTIAL_CASES` sets the number of cases. Case `n` is generated from seed `n`.

mod grammar;
mod tests;

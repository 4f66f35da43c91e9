//! Avro data as JSON and back (Avro 1.11, "Data Serialization and Deserialization": binary and JSON encoding).
//!
//! Schemas are parsed by the `apache-avro` crate and become a program of numbered nodes. The data is read and written
//! here rather than by the crate: it comes from strangers, so every length, depth and size must have a bound, and
//! a value goes from one form to the other without a tree of values between them.

mod error;
mod json_form;
mod read;
mod schema;
#[cfg(test)]
mod tests;
mod write;

pub(crate) use json_form::JsonForm;
pub(crate) use schema::Schema;

//! Builds API definitions from OpenAPI, WSDL and AsyncAPI documents. Nothing is fetched.
//!
//! No such document says who may call the API, so a definition has no plans. It is not validated yet.

#![warn(missing_docs)]

mod asyncapi;
mod import;
mod imported;
mod page;
#[cfg(test)]
mod tests;
mod wsdl;

pub use import::import;
pub use imported::{Imported, Options};

//! Builds API definitions from OpenAPI, WSDL and AsyncAPI documents. Nothing is fetched, and other files come
//! through [`Files`].
//!
//! No such document says who may call the API, so a definition has no plans. It is not validated yet.
//!
//! [`generate_tools`] makes MCP tools of the operations of an OpenAPI document.

#![warn(missing_docs)]

mod asyncapi;
mod bundle;
mod encoding;
mod import;
mod imported;
mod json;
mod mcp;
mod page;
mod selectors;
#[cfg(test)]
mod tests;
mod update;
mod wsdl;

pub use bundle::{Bundled, Files, NoFiles, bundle};
pub use import::import;
pub use imported::{Imported, Options};
pub use mcp::{Selection, Tools, generate_tools, set_tools};
pub use update::{options_of, target_of, update};

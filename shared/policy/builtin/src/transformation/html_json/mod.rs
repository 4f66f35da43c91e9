//! `html-json`: makes a JSON object of texts in an HTML body.

mod config;
mod document;
mod policy;
mod selector;
#[cfg(test)]
mod tests;
mod text;
mod tree;

pub use config::{HtmlJsonConfig, HtmlMember};
pub use policy::HtmlJson;

//! `html-json`: extracts text from an HTML body into a JSON object.
//!
//! `scraper` matches compound selectors. This policy applies the combinators, because that library is quadratic for `a ~
//! b`.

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

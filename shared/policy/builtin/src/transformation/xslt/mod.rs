//! `xslt`: transforms an XML body by a stylesheet.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{XsltConfig, XsltParameter};
pub use policy::Xslt;

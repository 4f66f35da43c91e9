//! `policy-http-callout`: calls another system and keeps what it answered in attributes.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::HttpCalloutConfig;
pub use policy::{ERROR_KEY, EXIT_KEY, HttpCallout};

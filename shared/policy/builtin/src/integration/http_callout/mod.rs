//! `policy-http-callout`: calls an external service and stores its response in attributes.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::HttpCalloutConfig;
pub use policy::{ERROR_KEY, EXIT_KEY, HttpCallout};

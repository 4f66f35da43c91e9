//! `status-code`: maps the status of the response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{StatusCodeConfig, StatusMappingConfig};
pub use policy::StatusCodePolicy;

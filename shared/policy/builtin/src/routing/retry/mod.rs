//! `retry`: calls the endpoint again while a condition holds for its response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RetryConfig;
pub use policy::Retry;

//! `request-content-limit`: bounds the size of request bodies.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::RequestContentLimitConfig;
pub use policy::RequestContentLimit;

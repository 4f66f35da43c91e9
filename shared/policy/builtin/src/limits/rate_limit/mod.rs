//! `rate-limit`: limits requests per period of seconds or minutes.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{RateLimitConfig, ShortUnit};
pub use policy::RateLimit;

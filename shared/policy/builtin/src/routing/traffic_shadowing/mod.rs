//! `traffic-shadowing`: sends a copy of the request elsewhere and ignores the answer.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::TrafficShadowingConfig;
pub use policy::TrafficShadowing;

//! `traffic-shadowing`: mirrors the request to another target and ignores its response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::TrafficShadowingConfig;
pub use policy::TrafficShadowing;

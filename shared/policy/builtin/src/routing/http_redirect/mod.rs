//! `http-redirect`: responds with a redirect if the path matches a pattern.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{HttpRedirectConfig, PatternCacheConfig, RedirectRule};
pub use policy::HttpRedirect;

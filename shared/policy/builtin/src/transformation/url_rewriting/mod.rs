//! `url-rewriting`: replaces what a pattern matches in headers and body of the response.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::UrlRewritingConfig;
pub use policy::UrlRewriting;

//! `policy-openid-userinfo`: asks an authorisation server for the user of an access token.
//!
//! Source: OpenID Connect Core 1.0 §5.3.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::OpenidUserinfoConfig;
pub use policy::OpenidUserinfo;

//! `policy-openid-userinfo`: fetches the user info of an access token from an authorisation server.
//!
//! Source: OpenID Connect Core 1.0 §5.3.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::OpenidUserinfoConfig;
pub use policy::OpenidUserinfo;

//! `policy-wssecurity-authentication`: authenticates SOAP messages by username and password.
//!
//! Source: Web Services Security UsernameToken Profile 1.1.1.

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod token;

pub use config::WssecurityAuthenticationConfig;
pub use policy::{UNAUTHORIZED, WssecurityAuthentication};

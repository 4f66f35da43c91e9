//! `policy-wssecurity-authentication`: lets only SOAP messages through whose user has a name and a password.
//!
//! Source: Web Services Security UsernameToken Profile 1.1.1.

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod token;

pub use config::WssecurityAuthenticationConfig;
pub use policy::{UNAUTHORIZED, WssecurityAuthentication};

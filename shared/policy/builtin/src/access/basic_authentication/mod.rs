//! `policy-basic-authentication`: authenticates clients by username and password. Source: RFC 7617.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::BasicAuthenticationConfig;
pub use policy::BasicAuthentication;

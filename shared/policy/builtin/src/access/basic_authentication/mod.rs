//! `policy-basic-authentication`: lets only users with a name and a password through. Source: RFC 7617.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::BasicAuthenticationConfig;
pub use policy::BasicAuthentication;

//! `ssl-enforcement`: requires TLS and, optionally, specific client certificates.

mod config;
mod name;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{CertificateLocation, SslEnforcementConfig};
pub use policy::{AUTHENTICATION_REQUIRED, CLIENT_FORBIDDEN, SSL_REQUIRED, SslEnforcement};

//! `jws`: verifies a request body that is a signed message, and forwards its payload.
//!
//! Source: RFC 7515.

mod config;
mod message;
mod policy;
mod revocation;
#[cfg(test)]
mod tests;
mod verify;

pub use config::JwsConfig;
pub use policy::Jws;

//! `jws`: takes requests whose body is a signed message, and passes on what was signed.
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

//! `http-signature`: accepts only requests that are signed with a shared secret.
//!
//! Source: draft-cavage-http-signatures-12.

mod config;
mod parse;
mod policy;
pub(crate) mod signing;
#[cfg(test)]
mod tests;
mod verify;

pub use config::HttpSignatureConfig;
pub use policy::{HttpSignature, INVALID_SIGNATURE};
pub(crate) use policy::{SIGNATURE, compile_fields, compile_secret};
pub use signing::{Algorithm, SignatureScheme};
pub(crate) use verify::with_decimals;

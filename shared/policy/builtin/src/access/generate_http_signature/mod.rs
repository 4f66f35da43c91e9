//! `generate-http-signature`: signs the request to the endpoint with a shared secret.
//!
//! Source: draft-cavage-http-signatures-12.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::GenerateHttpSignatureConfig;
pub use policy::{GenerateHttpSignature, IMPOSSIBLE_GENERATION};

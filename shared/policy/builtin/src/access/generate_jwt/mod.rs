//! `policy-generate-jwt`: signs a JSON web token and puts it into the attribute `jwt.generated`.
//!
//! Source: RFC 7515, RFC 7519.

mod claims;
mod config;
mod key;
mod policy;
mod signer;
#[cfg(test)]
mod tests;

pub use config::{CertificateChain, ClaimConfig, ExpirationUnit, GenerateJwtConfig, KeyResolver};
pub use policy::{GENERATED, GenerateJwt};

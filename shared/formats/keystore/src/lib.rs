//! Stores of certificates and keys: PEM, PKCS#12 and the Java key store.
//!
//! Java opens PKCS#12 files under the name JKS as well, since its tools write them by default; so do we.

#![warn(missing_docs)]

mod error;
mod identity;
mod jks;
mod pem;
mod source;
mod store;
#[cfg(test)]
mod tests;

pub use error::StoreError;
pub use identity::Identity;
pub use pem::{pem_certificates, pem_identity};
pub use source::{decode_content, read_file};
pub use store::{Access, identity, trusted};

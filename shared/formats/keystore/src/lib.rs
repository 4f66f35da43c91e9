//! Certificate and key stores: PEM, PKCS#12 and JKS.
//!
//! Like Java, whose tools write PKCS#12 by default, this crate also accepts PKCS#12 files declared
//! as JKS.

#![warn(missing_docs)]

mod entry;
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
pub use pem::{pem_certificates, pem_identity, restore_pem_lines};
pub use source::{confine_files, decode_content, read_file};
pub use store::{StoreAccess, identity, trusted_certificates};

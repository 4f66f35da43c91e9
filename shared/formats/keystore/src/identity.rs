//! A certificate chain with its private key.

use std::fmt;

use rustls_pki_types::CertificateDer;

/// A certificate chain with its key.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Identity {
    /// The chain, leaf first; empty if the store has none.
    pub chain: Vec<CertificateDer<'static>>,
    /// The private key in DER (PKCS#8, PKCS#1 or SEC1).
    pub key: Vec<u8>,
}

impl fmt::Debug for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Identity(redacted)")
    }
}

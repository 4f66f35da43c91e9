//! The entries of a store, in any format.

use rustls_pki_types::CertificateDer;

/// An entry of an opened store.
pub(crate) struct StoreEntry {
    pub(crate) alias: String,
    pub(crate) content: Content,
}

pub(crate) enum Content {
    Certificate(CertificateDer<'static>),
    Key {
        /// Leaf first.
        chain: Vec<CertificateDer<'static>>,
        key: Key,
    },
}

/// A private key as the store holds it.
pub(crate) enum Key {
    /// PKCS#8.
    Plain(Vec<u8>),
    /// Encrypted with its own password.
    Encrypted(Vec<u8>),
}

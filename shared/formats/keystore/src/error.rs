//! Errors of reading a key store.

/// A store error. It never reveals the store's content.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A PEM document does not parse.
    #[error("invalid PEM")]
    Pem(#[source] rustls_pki_types::pem::Error),
    /// Content of another format than PEM must be base64.
    #[error("the content is not base64")]
    Base64(#[source] base64::DecodeError),
    /// A PKCS#12 store is malformed.
    #[error("the PKCS#12 store cannot be opened: {0}")]
    Pkcs12(String),
    /// The MAC of a PKCS#12 store does not match.
    #[error("the PKCS#12 store cannot be opened: wrong password, or the store was changed")]
    Pkcs12Password,
    /// A Java key store is truncated or malformed.
    #[error("malformed Java key store")]
    Jks,
    /// The password of a Java key store or of a key in it is wrong, or the store was changed.
    #[error("wrong password, or the Java key store was changed")]
    Password,
    /// The store has no matching entry.
    #[error("there is no {what}{}", alias.as_ref().map(|alias| format!(" called {alias:?}")).unwrap_or_default())]
    Missing {
        /// The kind of entry.
        what: &'static str,
        /// The requested alias.
        alias: Option<String>,
    },
}

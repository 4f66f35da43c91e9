//! Reads certificates and identities from a PKCS#12 or Java key store.

use p12_keystore::{KeyStore as Pkcs12, KeyStoreEntry, Pkcs12ImportPolicy, error::Error};
use rustls_pki_types::CertificateDer;

use crate::{
    entry::{Content, Key, StoreEntry},
    error::StoreError,
    identity::Identity,
    jks,
};

/// Keys with their chains, and certificates marked as trusted.
const LINKED: Pkcs12ImportPolicy = Pkcs12ImportPolicy::Relaxed;

/// The passwords and alias used to read a store.
#[derive(Debug, Clone, Copy, Default)]
pub struct StoreAccess<'a> {
    /// The store password.
    pub password: Option<&'a str>,
    /// The key password; defaults to the store password.
    pub key_password: Option<&'a str>,
    /// The entry; `None` takes all certificates, or the first key.
    pub alias: Option<&'a str>,
}

/// The certificates to trust in a PKCS#12 or Java store: its certificate entries, and the first
/// certificate of key entries, as in Java.
///
/// # Errors
/// [`StoreError`] if the store does not open or has no certificate.
pub fn trusted_certificates(
    store: &[u8],
    access: StoreAccess<'_>,
) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let mut certificates = certificates(open(store, access.password, LINKED)?, access.alias);
    if certificates.is_empty() && !jks::is_jks(store) {
        // OpenSSL does not mark certificates as trusted, so those without a key were skipped above.
        let unlinked = open(store, access.password, Pkcs12ImportPolicy::Raw)?;
        certificates = self::certificates(unlinked, access.alias);
    }
    if certificates.is_empty() {
        return Err(missing("certificate", access.alias));
    }
    Ok(certificates)
}

fn certificates(entries: Vec<StoreEntry>, alias: Option<&str>) -> Vec<CertificateDer<'static>> {
    let matching = entries
        .into_iter()
        .filter(|entry| matches_alias(entry, alias));
    matching
        .filter_map(|entry| match entry.content {
            Content::Certificate(certificate) => Some(certificate),
            Content::Key { chain, .. } => chain.into_iter().next(),
        })
        .collect()
}

/// The key of a PKCS#12 or Java store with its certificate chain.
///
/// # Errors
/// [`StoreError`] if the store or the key does not open, or there is no key.
pub fn identity(store: &[u8], access: StoreAccess<'_>) -> Result<Identity, StoreError> {
    for entry in open(store, access.password, LINKED)? {
        if !matches_alias(&entry, access.alias) {
            continue;
        }
        if let Content::Key { chain, key } = entry.content {
            let password = access.key_password.or(access.password).unwrap_or_default();
            let key = match key {
                Key::Plain(key) => key,
                Key::Encrypted(encrypted) => jks::decrypt_key(&encrypted, password)?,
            };
            return Ok(Identity { chain, key });
        }
    }
    Err(missing("private key", access.alias))
}

fn open(
    store: &[u8],
    password: Option<&str>,
    policy: Pkcs12ImportPolicy,
) -> Result<Vec<StoreEntry>, StoreError> {
    if jks::is_jks(store) {
        jks::open(store, password)
    } else {
        open_pkcs12(store, password.unwrap_or_default(), policy)
    }
}

fn open_pkcs12(
    store: &[u8],
    password: &str,
    policy: Pkcs12ImportPolicy,
) -> Result<Vec<StoreEntry>, StoreError> {
    let opened = Pkcs12::from_pkcs12(store, password, policy).map_err(|error| match error {
        Error::MacError(_) => StoreError::Pkcs12Password,
        other => StoreError::Pkcs12(other.to_string()),
    })?;
    let der = |certificate: &p12_keystore::Certificate| {
        CertificateDer::from(certificate.as_der().to_vec())
    };
    let entries = opened.entries().filter_map(|(alias, entry)| {
        let content = match entry {
            KeyStoreEntry::Certificate(certificate) => Content::Certificate(der(certificate)),
            KeyStoreEntry::PrivateKeyChain(key) => Content::Key {
                chain: key.certs().iter().map(der).collect(),
                key: Key::Plain(key.key().as_der().to_vec()),
            },
            KeyStoreEntry::Secret(_) => return None,
        };
        Some(StoreEntry {
            alias: alias.clone(),
            content,
        })
    });
    Ok(entries.collect())
}

/// Aliases are case-insensitive, as in Java.
fn matches_alias(entry: &StoreEntry, alias: Option<&str>) -> bool {
    alias.is_none_or(|alias| alias.is_empty() || entry.alias.eq_ignore_ascii_case(alias))
}

pub(crate) fn missing(what: &'static str, alias: Option<&str>) -> StoreError {
    StoreError::Missing {
        what,
        alias: alias.map(str::to_owned),
    }
}

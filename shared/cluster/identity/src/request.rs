//! Requests for certificates (PKCS#10, RFC 2986): the proof that somebody has the key the certificate is for.

use rcgen::{
    CertificateParams, CertificateSigningRequestParams, DistinguishedName, DnType, DnValue,
    KeyPair, PublicKey, PublicKeyData as _,
};
use rustls_pki_types::CertificateSigningRequestDer;

/// Largest accepted request, in bytes; a real one has about 250.
const REQUEST_BYTES_MAX: usize = 4096;

/// Why a request is not answered with a certificate.
#[derive(Debug, thiserror::Error)]
pub enum InvalidRequest {
    /// Larger than any real one.
    #[error("larger than {REQUEST_BYTES_MAX} bytes")]
    TooLarge,
    /// Malformed, not signed by its own key, or asking for what nobody gets here.
    #[error("not a valid certificate request")]
    Malformed(#[from] rcgen::Error),
    /// It says not for whom.
    #[error("the request names nobody")]
    NoName,
    /// An algorithm that certificates of a cluster do not use.
    #[error("keys are ECDSA on P-256, or Ed25519")]
    Algorithm,
}

/// Asks for a certificate for `key`, which stays where it is. `name` is the name of an edge; nodes have none yet.
///
/// # Errors
/// When the key cannot sign.
pub fn request(key: &KeyPair, name: &str) -> Result<Vec<u8>, rcgen::Error> {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    Ok(params.serialize_request(key)?.der().to_vec())
}

/// A request whose signature was found good. Nothing but its name and key counts.
#[derive(Debug, Clone)]
pub struct Request {
    name: String,
    pub(crate) key: PublicKey,
}

impl Request {
    /// Reads a request and checks that its own key signed it.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn read(der: &[u8]) -> Result<Self, InvalidRequest> {
        if der.len() > REQUEST_BYTES_MAX {
            return Err(InvalidRequest::TooLarge);
        }
        let der = CertificateSigningRequestDer::from(der.to_vec());
        let CertificateSigningRequestParams {
            params, public_key, ..
        } = CertificateSigningRequestParams::from_der(&der)?;
        let known = [&rcgen::PKCS_ECDSA_P256_SHA256, &rcgen::PKCS_ED25519];
        if !known.contains(&public_key.algorithm()) {
            return Err(InvalidRequest::Algorithm);
        }
        let name = match params.distinguished_name.get(&DnType::CommonName) {
            Some(DnValue::Utf8String(name)) => name.clone(),
            Some(DnValue::PrintableString(name)) => name.as_str().to_owned(),
            Some(_) | None => return Err(InvalidRequest::NoName),
        };
        Ok(Self {
            name,
            key: public_key,
        })
    }

    /// For whom the certificate is asked.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// BLAKE3 of the public key, to which an identity is bound.
    #[must_use]
    pub fn key_hash(&self) -> [u8; 32] {
        *blake3::hash(&self.key.subject_public_key_info()).as_bytes()
    }
}

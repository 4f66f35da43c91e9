//! Reads certificates and keys in PEM.

use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

use crate::error::StoreError;
use crate::identity::Identity;
use crate::store::missing;

/// What surrounds the label of a section.
const DASHES: &str = "-----";

/// The certificates of a PEM document, at least one.
///
/// # Errors
/// [`StoreError`] if it does not parse or holds none.
pub fn pem_certificates(pem: &[u8]) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let certificates: Vec<_> = CertificateDer::pem_slice_iter(&normalized(pem))
        .collect::<Result<_, _>>()
        .map_err(StoreError::Pem)?;
    if certificates.is_empty() {
        return Err(missing("certificate", None));
    }
    Ok(certificates)
}

/// A certificate chain and its key from two PEM documents.
///
/// # Errors
/// [`StoreError`] if one of them does not parse or is empty.
pub fn pem_identity(chain: &[u8], key: &[u8]) -> Result<Identity, StoreError> {
    let key = PrivateKeyDer::from_pem_slice(&normalized(key)).map_err(StoreError::Pem)?;
    Ok(Identity {
        chain: pem_certificates(chain)?,
        key: key.secret_der().to_vec(),
    })
}

/// Restores the line breaks of PEM that is written on one line, as a form's field stores it. Other text is unchanged.
#[must_use]
pub fn restore_pem_lines(pem: &str) -> String {
    let mut restored = String::with_capacity(pem.len());
    for line in pem.split_inclusive(['\n', '\r']) {
        let is_comment = line.trim_start().starts_with('#');
        if is_comment || !line.contains("-----BEGIN ") || !line.contains("-----END ") {
            restored.push_str(line);
            continue;
        }
        for part in line.split(DASHES) {
            if part.starts_with("BEGIN ") || part.starts_with("END ") {
                restored.extend([DASHES, part, DASHES, "\n"]);
            } else {
                restored.extend(part.split_whitespace().flat_map(|word| [word, "\n"]));
            }
        }
    }
    restored
}

/// The parser would skip a section whose first line has a byte order mark. A bundle can have one from each of its files.
fn normalized(pem: &[u8]) -> Vec<u8> {
    restore_pem_lines(&String::from_utf8_lossy(pem).replace('\u{feff}', "")).into_bytes()
}

//! Why certificates cannot be used.

use std::path::PathBuf;

use rustls::server::VerifierBuilderError;

use super::key_pair::DIRECTORY_MAX;

/// Why certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CertificateError {
    #[error("{path} cannot be read")]
    Unreadable {
        path: PathBuf,
        #[source]
        source: std::io::Error,
    },
    #[error("{path} is not a PEM certificate or key")]
    Pem {
        path: PathBuf,
        #[source]
        source: rustls_pki_types::pem::Error,
    },
    #[error("{path}: certificate and key do not fit together")]
    Mismatch {
        path: PathBuf,
        #[source]
        source: rustls::Error,
    },
    #[error("{0} has more than {DIRECTORY_MAX} certificates")]
    TooMany(PathBuf),
    #[error("an authority of clients cannot be used")]
    Authority(#[from] rustls::Error),
    #[error("certificates of clients cannot be checked")]
    ClientVerifier(#[from] VerifierBuilderError),
}

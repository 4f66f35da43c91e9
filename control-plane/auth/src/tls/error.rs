//! Errors of issuing and loading the certificates of this node.

use tidegate_identity::{AuthorityError, InvalidCertificate};
use tidegate_state::ReadError;
use time::OffsetDateTime;

use crate::{keys::KeyError, private_file::FileError};

/// Why there are no certificates.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("the cluster has no certificate authority")]
    NoAuthority,
    #[error(transparent)]
    Authority(AuthorityError),
    #[error(
        "the newest certificate authority that this node knows ended on {}: copy cluster.key from a node that runs",
        .0.date()
    )]
    Ended(OffsetDateTime),
    #[error("cannot make a key")]
    Key(#[from] rcgen::Error),
    #[error(transparent)]
    Certificate(#[from] InvalidCertificate),
    #[error(transparent)]
    Keys(#[from] KeyError),
    #[error("unusable certificates")]
    Rustls(#[from] rustls::Error),
    #[error("unusable authorities of clients")]
    Verifier(#[from] rustls::server::VerifierBuilderError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl From<AuthorityError> for TlsError {
    fn from(error: AuthorityError) -> Self {
        match error {
            AuthorityError::Ended(end) => Self::Ended(end),
            AuthorityError::Make(_) | AuthorityError::Malformed => Self::Authority(error),
        }
    }
}

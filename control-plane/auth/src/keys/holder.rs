//! The interface to the store of private keys.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use rcgen::{PublicKeyData, SignatureAlgorithm, SigningKey};
use tidegate_view::{SignError, Signer};

/// How long a certificate authority lives, unless another one takes over before.
pub const AUTHORITY_LIFE: time::Duration = time::Duration::days(10 * 365);

/// Why a private key cannot be made or used.
#[derive(Debug, thiserror::Error)]
pub enum KeyError {
    #[error("a key of the cluster was sealed by another cluster key, or was changed")]
    Sealed,
    #[error("cannot make a key")]
    Make,
    #[error("a key of the cluster is malformed")]
    Malformed,
    #[error(transparent)]
    Sign(#[from] SignError),
    #[error(transparent)]
    Authority(#[from] tidegate_identity::AuthorityError),
}

/// Makes private keys and uses them. `kept` is what the state holds of a key; it says nothing to anybody else.
pub trait KeyHolder: Send + Sync {
    /// Makes the key of a certificate authority.
    fn make_authority(&self) -> Result<Bytes, KeyError>;
    /// The key of a certificate authority.
    fn authority(&self, kept: &[u8]) -> Result<AuthorityKey, KeyError>;
    /// Makes a key that signs manifests.
    fn make_signer(&self) -> Result<Bytes, KeyError>;
    /// A key that signs manifests.
    fn signer(&self, kept: &[u8]) -> Result<Arc<dyn Signer>, KeyError>;
}

/// The key of a certificate authority, wherever it is.
#[derive(Clone)]
pub struct AuthorityKey(pub(super) Arc<dyn SigningKey + Send + Sync>);

impl fmt::Debug for AuthorityKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AuthorityKey").finish_non_exhaustive()
    }
}

impl PublicKeyData for AuthorityKey {
    fn der_bytes(&self) -> &[u8] {
        self.0.der_bytes()
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.0.algorithm()
    }
}

impl SigningKey for AuthorityKey {
    fn sign(&self, message: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        self.0.sign(message)
    }
}

//! Keys of encrypted properties. They are derived from the cluster key, which every node has but
//! which is in no state, backup or log, so a copy of the state does not reveal properties.
//!
//! Ed25519 signatures are deterministic and unforgeable, so the hash of one is a pseudo-random
//! function of the signed message. Each environment has its own key, which its edges receive
//! alongside the view, like the key of API-key hashes.

use std::{collections::HashMap, fmt, sync::Arc};

use parking_lot::Mutex;
use tidegate_sealing::{KEY_BYTES, SealingKey};
use tidegate_state::EnvironmentId;
use tidegate_view::{SignError, Signer};

use super::KeyError;

const CONTEXT: &[u8] = b"tidegate/property-key/v1";
/// Maximum number of cached keys; requests can name any number of environments.
const CACHED_MAX: usize = 1024;

/// Derives the keys of environments.
#[derive(Clone)]
pub struct PropertyKeys {
    signer: Arc<dyn Signer>,
    /// Cached, because thousands of edges may reconnect at once and a signature is slow.
    cache: Arc<Mutex<HashMap<EnvironmentId, [u8; KEY_BYTES]>>>,
}

impl fmt::Debug for PropertyKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PropertyKeys").finish_non_exhaustive()
    }
}

impl PropertyKeys {
    pub fn new(cluster_key: Arc<dyn Signer>) -> Self {
        Self {
            signer: cluster_key,
            cache: Arc::default(),
        }
    }

    /// Returns the raw key that edges of `environment` receive.
    ///
    /// # Errors
    /// Fails if the cluster key cannot sign.
    pub fn secret(&self, environment: &EnvironmentId) -> Result<[u8; KEY_BYTES], SignError> {
        if let Some(cache) = self.cache.lock().get(environment) {
            return Ok(*cache);
        }
        let signature = self.signer.sign(CONTEXT, environment.as_bytes())?;
        let secret = blake3::derive_key("tidegate 2026 key of properties", &signature);
        let mut cache = self.cache.lock();
        if cache.len() < CACHED_MAX {
            cache.insert(environment.clone(), secret);
        }
        Ok(secret)
    }

    /// Returns the sealing key of `environment`.
    ///
    /// # Errors
    /// Fails if the cluster key cannot sign.
    pub fn key(&self, environment: &EnvironmentId) -> Result<SealingKey, KeyError> {
        SealingKey::new(&self.secret(environment)?).ok_or(KeyError::Malformed)
    }

    /// Returns a keyed digest of a request that may contain secrets. A plain hash would let a reader of the state test
    /// guesses.
    ///
    /// # Errors
    /// Fails if the cluster key cannot sign.
    pub fn digest(
        &self,
        environment: &EnvironmentId,
        content: &[u8],
    ) -> Result<[u8; 32], SignError> {
        Ok(*blake3::keyed_hash(&self.secret(environment)?, content).as_bytes())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tidegate_view::FileSigner;

    use super::*;

    struct CompiledLimit(FileSigner, AtomicUsize);

    impl Signer for CompiledLimit {
        fn key_id(&self) -> &str {
            self.0.key_id()
        }

        fn public_key(&self) -> Vec<u8> {
            self.0.public_key()
        }

        fn sign(&self, context: &[u8], message: &[u8]) -> Result<Vec<u8>, SignError> {
            self.1.fetch_add(1, Ordering::Relaxed);
            self.0.sign(context, message)
        }
    }

    #[test]
    fn signs_once_per_environment() {
        let signer = FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap();
        let signer = Arc::new(CompiledLimit(signer, AtomicUsize::new(0)));
        let keys = PropertyKeys::new(Arc::clone(&signer) as Arc<dyn Signer>);
        let first = keys.secret(&"DEFAULT".into()).unwrap();
        for _ in 0..10 {
            assert_eq!(keys.clone().secret(&"DEFAULT".into()).unwrap(), first);
        }
        assert_eq!(signer.1.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn key_depends_on_cluster_key_and_environment() {
        let pkcs8 = FileSigner::generate().unwrap();
        let node = || PropertyKeys::new(Arc::new(FileSigner::from_pkcs8(&pkcs8).unwrap()));
        let secret = node().secret(&"DEFAULT".into()).unwrap();
        assert_eq!(node().secret(&"DEFAULT".into()).unwrap(), secret);
        assert_ne!(node().secret(&"other".into()).unwrap(), secret);
        let other = FileSigner::generate().unwrap();
        let other = PropertyKeys::new(Arc::new(FileSigner::from_pkcs8(&other).unwrap()));
        assert_ne!(other.secret(&"DEFAULT".into()).unwrap(), secret);
    }
}

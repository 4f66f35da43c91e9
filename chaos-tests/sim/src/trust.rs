//! Deterministic keys of a simulated cluster, so that every run signs the same bytes.

use std::sync::Arc;

use parking_lot::Mutex;
use tidegate_view::{FileSigner, Keyset, OnlineKey, PublicKey, RootPin, SignedKeyset, Signer as _};

/// The trust domain of manifests.
pub const TRUST_DOMAIN: &str = "simulated";

/// PKCS#8 (RFC 8410) around a 32-byte Ed25519 seed.
const PKCS8_PREFIX: [u8; 16] = [
    0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20,
];

/// The offline root, the current online key and all keysets so far.
#[derive(Debug)]
pub struct Trust {
    root: FileSigner,
    inner: Mutex<Inner>,
}

#[derive(Debug)]
struct Inner {
    signer: Arc<FileSigner>,
    keyset: Keyset,
    signed: Vec<SignedKeyset>,
}

/// How the online keys change from one keyset to the next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeyChange {
    /// A new key beside the one in use.
    Introduce,
    /// Only the one in use is left.
    Retire,
    /// A new key, all others revoked at once, and manifests allowed up to this epoch.
    Replace {
        /// The highest epoch of manifests.
        epoch: u64,
    },
}

fn signer(number: u8) -> FileSigner {
    let pkcs8 = [PKCS8_PREFIX.as_slice(), &[number; 32]].concat();
    FileSigner::from_pkcs8(&pkcs8).expect("32 bytes are a key")
}

fn online(signer: &FileSigner) -> OnlineKey {
    OnlineKey {
        id: signer.key_id().to_owned(),
        public_key: signer.public_key(),
        not_after_ms: 0,
    }
}

impl Trust {
    /// The first keyset.
    #[must_use]
    pub fn new() -> Self {
        let (root, signer) = (signer(1), signer(2));
        let keyset = Keyset {
            version: 1,
            epoch: 1,
            trust_domain: TRUST_DOMAIN.to_owned(),
            roots: vec![PublicKey {
                id: root.key_id().to_owned(),
                public_key: root.public_key(),
            }],
            root_threshold: 1,
            online_keys: vec![online(&signer)],
            revoked: Vec::new(),
        };
        let signed = SignedKeyset::sign(&keyset, &[&root]).expect("the root signs");
        let inner = Inner {
            signer: Arc::new(signer),
            keyset,
            signed: vec![signed],
        };
        Self {
            root,
            inner: Mutex::new(inner),
        }
    }

    /// The root pin that every edge starts with.
    #[must_use]
    pub fn pin(&self) -> RootPin {
        self.inner.lock().keyset.pin()
    }

    /// The key that signs manifests now.
    #[must_use]
    pub fn signer(&self) -> Arc<FileSigner> {
        Arc::clone(&self.inner.lock().signer)
    }

    /// The newest keyset and its version.
    #[must_use]
    pub fn newest(&self) -> (u64, SignedKeyset) {
        let inner = self.inner.lock();
        let newest = inner.signed.last().cloned().expect("there is a first one");
        (inner.keyset.version, newest)
    }

    /// Creates the next keyset and returns the key to sign with once the keyset is committed.
    pub fn next_keyset(&self, change: KeyChange) -> Arc<FileSigner> {
        let mut inner = self.inner.lock();
        let number = u8::try_from(inner.keyset.version + 2).unwrap_or(u8::MAX);
        let next = match change {
            KeyChange::Introduce | KeyChange::Replace { .. } => Arc::new(signer(number)),
            KeyChange::Retire => Arc::clone(&inner.signer),
        };
        let keyset = &mut inner.keyset;
        keyset.version += 1;
        if let KeyChange::Replace { epoch } = change {
            keyset.epoch = epoch;
        }
        if change != KeyChange::Introduce {
            let others = keyset.online_keys.drain(..).map(|key| key.id);
            let others = others.filter(|id| id != next.key_id());
            keyset.revoked.extend(others);
        }
        keyset.online_keys.push(online(&next));
        let signed = SignedKeyset::sign(keyset, &[&self.root]).expect("the root signs");
        inner.signed.push(signed);
        next
    }

    /// Signs with another key from now on.
    pub fn sign_with(&self, signer: Arc<FileSigner>) {
        self.inner.lock().signer = signer;
    }
}

impl Default for Trust {
    fn default() -> Self {
        Self::new()
    }
}

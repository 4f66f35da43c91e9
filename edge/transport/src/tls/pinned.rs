//! The client certificates that subscriptions pin.

use std::{collections::HashSet, sync::Arc};

use ahash::RandomState;
use arc_swap::ArcSwap;

/// SHA-256 fingerprints of the client certificates that are accepted without a trusted issuer.
#[derive(Debug, Default)]
pub struct PinnedCertificates(ArcSwap<HashSet<[u8; 32], RandomState>>);

impl PinnedCertificates {
    /// Replaces the whole set, from the next handshake on.
    pub fn store(&self, fingerprints: impl IntoIterator<Item = [u8; 32]>) {
        self.0.store(Arc::new(fingerprints.into_iter().collect()));
    }

    pub(super) fn contains(&self, fingerprint: &[u8; 32]) -> bool {
        self.0.load().contains(fingerprint)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.load().is_empty()
    }
}

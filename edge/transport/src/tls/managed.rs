//! The certificates that an edge gets from the control plane, and the ACME challenges of their hosts.

use std::{
    collections::HashMap,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use parking_lot::RwLock;
use rustls::sign::CertifiedKey;

/// An index by host that is changed in place, so that a change costs the same among any number of certificates.
#[derive(Debug, Default)]
pub struct ManagedCertificates {
    /// By DNS name in lower case, `*.` included. No list is empty.
    by_host: RwLock<HashMap<String, Vec<Arc<HostEntry>>>>,
    is_in_use: AtomicBool,
}

/// What a host has.
#[derive(Debug)]
pub enum HostEntry {
    /// A certificate.
    Certificate {
        /// The chain and its key.
        key: Arc<CertifiedKey>,
        /// When clients accept it, in Unix milliseconds; empty if they never do.
        valid_ms: Range<u64>,
        /// Whether every other certificate for the name has precedence.
        is_fallback: bool,
    },
    /// The IDs of the APIs that may respond to challenges for the host.
    ChallengeApis(Vec<String>),
    /// An open challenge `http-01`.
    Challenge {
        /// The last segment of its path.
        token: String,
        /// The body of its response.
        response: String,
    },
}

/// The precedence of a certificate, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rank {
    Valid,
    Fallback,
    Invalid,
}

/// Entries with their hosts.
pub type HostEntries = Vec<(String, Arc<HostEntry>)>;

impl ManagedCertificates {
    /// Removes the entries `old`, which an earlier call has added, and adds `new` in the same step.
    pub fn replace(&self, old: &HostEntries, new: &HostEntries) {
        let mut by_host = self.by_host.write();
        for (host, entry) in old {
            if let Some(entries) = by_host.get_mut(host) {
                entries.retain(|other| !Arc::ptr_eq(other, entry));
                if entries.is_empty() {
                    by_host.remove(host);
                }
            }
        }
        for (host, entry) in new {
            by_host
                .entry(host.clone())
                .or_default()
                .push(Arc::clone(entry));
        }
        self.is_in_use.store(!by_host.is_empty(), Ordering::Release);
    }

    /// Returns whether any host has an entry, without a lock.
    #[inline]
    pub fn is_in_use(&self) -> bool {
        self.is_in_use.load(Ordering::Acquire)
    }

    /// Returns whether exactly this name has an entry.
    pub fn contains(&self, name: &str) -> bool {
        self.by_host.read().contains_key(name)
    }

    /// Returns the response to a challenge of `host`.
    pub fn challenge(&self, host: &str, requested: &str) -> Option<String> {
        self.by_host
            .read()
            .get(host)?
            .iter()
            .find_map(|entry| match &**entry {
                HostEntry::Challenge { token, response } if token == requested => {
                    Some(response.clone())
                }
                _ => None,
            })
    }

    /// Returns whether an API may respond to the challenges of exactly this host.
    pub fn is_challenge_api(&self, host: &str, api: &str) -> bool {
        let by_host = self.by_host.read();
        let mut entries = by_host.get(host).into_iter().flatten();
        entries.any(|entry| matches!(&**entry, HostEntry::ChallengeApis(ids) if ids.iter().any(|id| id == api)))
    }

    /// Returns the usable certificate of exactly this name and rank that expires last.
    pub(super) fn find(
        &self,
        name: &str,
        rank: Rank,
        now_ms: u64,
        is_usable: impl Fn(&CertifiedKey) -> bool,
    ) -> Option<Arc<CertifiedKey>> {
        let by_host = self.by_host.read();
        let usable = by_host.get(name)?.iter().filter_map(|entry| {
            let HostEntry::Certificate {
                key,
                valid_ms,
                is_fallback,
            } = &**entry
            else {
                return None;
            };
            let own = match (valid_ms.contains(&now_ms), is_fallback) {
                (true, false) => Rank::Valid,
                (true, true) => Rank::Fallback,
                (false, _) => Rank::Invalid,
            };
            (own == rank && is_usable(key)).then_some((valid_ms.end, key))
        });
        usable
            .max_by_key(|(expires_ms, _)| *expires_ms)
            .map(|(_, key)| Arc::clone(key))
    }
}

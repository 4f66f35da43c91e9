//! The API keys of one API by the names of the users they stand for.

use std::collections::HashMap;

use ahash::RandomState;
use tidegate_edge_core::plan::{ApiSubscriptions, KeyHash, parse_key_hash};
use tidegate_model::KeyObject;
use tidegate_sasl::accounts::{Accounts, KeyAccount};
use tracing::warn;

/// What SCRAM needs of the keys of an API.
#[derive(Debug, Default)]
pub(super) struct ApiAccounts(HashMap<Box<str>, Entry, RandomState>);

#[derive(Debug)]
struct Entry {
    key: KeyHash,
    account: KeyAccount,
    ends_ms: u64,
}

impl ApiAccounts {
    /// Opens the accounts of all keys. Of two keys for one user the one that lasts longer counts: SCRAM cannot try both.
    pub(super) fn open(subscriptions: &ApiSubscriptions, accounts: &Accounts) -> Self {
        let mut known = Self::default();
        for source in subscriptions.sources() {
            for key in &source.keys {
                let Some((user, entry)) = open(key, accounts) else {
                    continue;
                };
                let is_shorter = |other: &Entry| other.ends_ms <= entry.ends_ms;
                if known.0.get(&user).is_none_or(is_shorter) {
                    known.0.insert(user, entry);
                }
            }
        }
        known
    }

    /// The key of a user, and how its password is checked.
    pub(super) fn find(&self, user: &str) -> Option<(&KeyHash, &KeyAccount)> {
        self.0.get(user).map(|entry| (&entry.key, &entry.account))
    }
}

fn open(key: &KeyObject, accounts: &Accounts) -> Option<(Box<str>, Entry)> {
    let hash = parse_key_hash(&key.hash)?;
    match accounts.open(key.scram.as_deref()?, &key.hash) {
        Ok(account) => {
            let entry = Entry {
                key: hash,
                ends_ms: key.expires_ms.unwrap_or(u64::MAX),
                account,
            };
            Some((entry.account.user.as_str().into(), entry))
        }
        Err(error) => {
            warn!(%error, key = key.id, "an API key cannot be used with SCRAM");
            None
        }
    }
}

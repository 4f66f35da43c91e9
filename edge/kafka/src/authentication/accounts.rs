//! SCRAM accounts of one API's keys, indexed by user name.

use std::collections::HashMap;

use ahash::RandomState;
use tidegate_edge_core::plan::{ApiSubscriptions, KeyHash, parse_key_hash};
use tidegate_model::KeyObject;
use tidegate_sasl::accounts::{Accounts, KeyAccount};
use tracing::warn;

/// The SCRAM credentials derived from the keys of an API.
#[derive(Debug, Default)]
pub(super) struct ApiAccounts(HashMap<Box<str>, Entry, RandomState>);

#[derive(Debug)]
struct Entry {
    key: KeyHash,
    account: KeyAccount,
    expires_ms: u64,
}

impl ApiAccounts {
    /// Decrypts the accounts of all keys. If two keys have the same user, the one that expires
    /// later wins: SCRAM cannot try both.
    pub(super) fn open(subscriptions: &ApiSubscriptions, accounts: &Accounts) -> Self {
        let mut by_user = Self::default();
        for source in subscriptions.sources() {
            for key in &source.keys {
                let Some((user, entry)) = open(key, accounts) else {
                    continue;
                };
                let expires_sooner = |other: &Entry| other.expires_ms <= entry.expires_ms;
                if by_user.0.get(&user).is_none_or(expires_sooner) {
                    by_user.0.insert(user, entry);
                }
            }
        }
        by_user
    }

    /// Returns the key hash and SCRAM account of a user.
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
                expires_ms: key.expires_ms.unwrap_or(u64::MAX),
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

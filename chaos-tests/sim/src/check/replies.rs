//! Checks transaction replies: one result per idempotency key, in a single order.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;
use tidegate_state::Reply;

use crate::world::Verdict;

/// All acknowledged transactions of a run.
#[derive(Debug)]
pub struct Replies {
    verdict: Arc<Verdict>,
    done: Mutex<BTreeMap<String, u64>>,
    /// Acknowledged creates that are never removed, by ID.
    created: Mutex<BTreeMap<String, u64>>,
    /// Highest revision that any client knew of, which later transactions must exceed.
    newest: Mutex<u64>,
}

impl Replies {
    /// Creates an empty checker.
    #[must_use]
    pub fn new(verdict: Arc<Verdict>) -> Self {
        Self {
            verdict,
            done: Mutex::default(),
            created: Mutex::default(),
            newest: Mutex::default(),
        }
    }

    /// The revision that a transaction proposed now must exceed.
    #[must_use]
    pub fn min_revision(&self) -> u64 {
        *self.newest.lock()
    }

    /// Checks a reply to the transaction with `key`, proposed when `min_revision` was known.
    pub fn replied(&self, key: &str, min_revision: u64, reply: &Reply) {
        let Reply::Done {
            revision,
            duplicate,
            ..
        } = reply
        else {
            return;
        };
        let first = *self.done.lock().entry(key.to_owned()).or_insert(*revision);
        if first != *revision {
            let what = format!("{key} happened at revision {first} and at {revision}");
            self.verdict.violated(what);
        }
        // A duplicate was applied earlier.
        if !duplicate && *revision <= min_revision {
            let what =
                format!("{key} got revision {revision}, but {min_revision} was known before");
            self.verdict.violated(what);
        }
        let mut newest = self.newest.lock();
        *newest = newest.max(*revision);
    }

    /// Checks a committed write that was decided without a quorum read, on the state at `applied`,
    /// after `min_revision` was known.
    pub fn decided(&self, what: &str, min_revision: u64, applied: u64) {
        if applied < min_revision {
            let what = format!(
                "a write of {what} was decided on revision {applied}, but {min_revision} was known before"
            );
            self.verdict.violated(what);
        }
    }

    /// Records an acknowledged create.
    pub fn created(&self, id: &str, revision: u64) {
        self.created.lock().insert(id.to_owned(), revision);
    }

    /// Returns all acknowledged creates.
    #[must_use]
    pub fn all_created(&self) -> Vec<(String, u64)> {
        let created = self.created.lock();
        created.iter().map(|(id, at)| (id.clone(), *at)).collect()
    }
}

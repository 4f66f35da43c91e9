//! The services that APIs depend on and cannot use, such as an issuer of tokens or a remote cache.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

/// The current outages of a node, for the health of its APIs. It holds one entry for each [`Outage`] that exists.
#[derive(Debug, Default)]
pub struct Outages(Mutex<Entries>);

#[derive(Debug, Default)]
struct Entries {
    next_id: u64,
    by_id: BTreeMap<u64, OutageReport>,
}

/// What an API cannot use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageReport {
    /// The ID of the API.
    pub api: Arc<str>,
    /// The service and the cause, for those who may see the API's health.
    pub message: String,
}

/// An outage that is reported until this is dropped, so that it ends with the deployment that has met it.
#[derive(Debug)]
#[must_use]
pub struct Outage {
    outages: Arc<Outages>,
    id: u64,
}

impl Outages {
    /// Returns the current outages, the oldest first.
    #[must_use]
    pub fn current(&self) -> Vec<OutageReport> {
        self.0.lock().by_id.values().cloned().collect()
    }

    pub(crate) fn begin(self: &Arc<Self>, report: OutageReport) -> Outage {
        let mut entries = self.0.lock();
        let id = entries.next_id;
        entries.next_id += 1;
        entries.by_id.insert(id, report);
        Outage {
            outages: Arc::clone(self),
            id,
        }
    }
}

impl Drop for Outage {
    fn drop(&mut self) {
        self.outages.0.lock().by_id.remove(&self.id);
    }
}

//! Per-API counters for protocols other than HTTP.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

/// Maximum APIs with their own counters per worker; the rest are counted under [`OTHER_APIS`].
pub const APIS_COUNTED_MAX: usize = 2048;

/// The `api` label of APIs beyond [`APIS_COUNTED_MAX`].
pub const OTHER_APIS: &str = "_other";

/// Counters of one API.
pub trait PerApiCounters: Default {
    /// Returns the number of open connections. An API with any is not evicted.
    fn open(&self) -> u64;
}

/// Counters of at most [`APIS_COUNTED_MAX`] APIs; all others share one set.
#[derive(Debug, Default)]
pub struct PerApi<C>(Mutex<BTreeMap<String, Arc<C>>>);

impl<C: PerApiCounters> PerApi<C> {
    /// Returns the counters of an API. `is_live` reports which APIs still exist; when the table is
    /// full, the others are evicted unless they have connections.
    pub fn of(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<C> {
        let mut apis = self.0.lock();
        if let Some(existing) = apis.get(id) {
            return Arc::clone(existing);
        }
        if apis.len() >= APIS_COUNTED_MAX {
            apis.retain(|id, counters| is_live(id) || counters.open() > 0 || id == OTHER_APIS);
        }
        let id = if apis.len() >= APIS_COUNTED_MAX {
            OTHER_APIS
        } else {
            id
        };
        Arc::clone(apis.entry(id.to_owned()).or_default())
    }

    /// All counters, by API.
    pub fn all(&self) -> BTreeMap<String, Arc<C>> {
        self.0.lock().clone()
    }

    /// Connections of all APIs that are open now.
    pub fn open(&self) -> u64 {
        self.0.lock().values().map(|counters| counters.open()).sum()
    }
}

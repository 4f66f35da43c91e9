//! Counters by API, for what does not speak HTTP.

use std::{collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

/// APIs counted apart per worker; requests of further ones go under [`OTHER_APIS`].
pub const APIS_COUNTED_MAX: usize = 2048;

/// The `api` label of APIs beyond [`APIS_COUNTED_MAX`].
pub const OTHER_APIS: &str = "_other";

/// Counters of one API.
pub trait ApiCells: Default {
    /// Connections that are open now: their API keeps its place.
    fn open(&self) -> u64;
}

/// Counters of at most [`APIS_COUNTED_MAX`] APIs; all others share one set.
#[derive(Debug, Default)]
pub struct PerApi<C>(Mutex<BTreeMap<String, Arc<C>>>);

impl<C: ApiCells> PerApi<C> {
    /// The counters of an API. `is_live` tells which APIs still exist: when all places are taken, those of others without a
    /// connection are freed.
    pub fn of(&self, id: &str, is_live: impl Fn(&str) -> bool) -> Arc<C> {
        let mut apis = self.0.lock();
        if let Some(known) = apis.get(id) {
            return Arc::clone(known);
        }
        if apis.len() >= APIS_COUNTED_MAX {
            apis.retain(|id, cells| is_live(id) || cells.open() > 0 || id == OTHER_APIS);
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
        self.0.lock().values().map(|cells| cells.open()).sum()
    }
}

//! Remembers the cluster ID of each API over deployments and restarts. A change of that ID is a switch, whatever caused it.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tidegate_edge_core::clock::now_ms;

use crate::limits::STALE_METADATA_PERIOD;

/// Beyond this number, the APIs that are not served are forgotten.
const APIS_MAX: usize = 10_000;

/// The latest cluster of each API, by the API's ID. Later releases must be able to read its JSON.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct ClusterHistory(BTreeMap<String, LastCluster>);

/// What an edge remembers of one API. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct LastCluster {
    pub(crate) id: Option<String>,
    pub(crate) switched_ms: Option<u64>,
    /// Like `switched_ms`, but without the switches that turned out to keep the ID.
    pub(crate) id_changed_ms: Option<u64>,
}

impl ClusterHistory {
    pub(super) fn read(path: &Path) -> io::Result<Self> {
        let mut history: Self = serde_json::from_slice(&fs::read(path)?)?;
        for last in history.0.values_mut() {
            last.switched_ms = last.switched_ms.map(restart_if_recent);
            last.id_changed_ms = last.id_changed_ms.map(restart_if_recent);
        }
        Ok(history)
    }

    /// Replaces the file atomically.
    pub(super) fn write(&self, path: &Path) -> io::Result<()> {
        let temporary = path.with_extension("tmp");
        let mut file = File::create(&temporary)?;
        file.write_all(&serde_json::to_vec(self)?)?;
        file.sync_all()?;
        fs::rename(temporary, path)
    }

    pub(super) fn get(&self, api: &str) -> Option<&LastCluster> {
        self.0.get(api)
    }

    /// Takes what the active version of an API knows. Returns true if any of it is new.
    pub(super) fn record(
        &mut self,
        api: &str,
        id: Option<String>,
        switched_ms: Option<u64>,
    ) -> bool {
        let last = self.0.entry(api.to_owned()).or_default();
        let is_later = switched_ms > last.switched_ms;
        last.switched_ms = last.switched_ms.max(switched_ms);
        if id.is_none() || id == last.id {
            return is_later;
        }
        if let Some(former) = last.id.as_deref() {
            tracing::warn!(
                tidegate.api.id = api,
                former,
                current = id.as_deref(),
                "a Kafka API has switched to another cluster"
            );
            // Connections notice a switch by a different time.
            last.switched_ms = Some(now_ms()).max(last.switched_ms.map(|it| it.saturating_add(1)));
        }
        (last.id, last.id_changed_ms) = (id, last.switched_ms);
        true
    }

    pub(super) fn prune(&mut self, is_served: impl Fn(&str) -> bool) {
        if self.0.len() > APIS_MAX {
            self.0.retain(|api, _| is_served(api));
        }
    }
}

/// Returns the time of a switch for an edge that learns of it now. Clients may have been waiting for this edge, so a
/// recent switch begins now for them.
pub(super) fn restart_if_recent(switched_ms: u64) -> u64 {
    let now = now_ms();
    match Duration::from_millis(now.saturating_sub(switched_ms)) < STALE_METADATA_PERIOD {
        true => now,
        false => switched_ms,
    }
}

//! Remembers the cluster ID of each API over deployments and restarts. A change of that ID is a switch, whatever caused it.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read as _, Write as _},
    path::Path,
    time::Duration,
};

use serde::{Deserialize, Serialize};
use tidegate_edge_core::clock::now_ms;
use tidegate_model::{KnownCluster, ProducerTags};

use crate::limits::STALE_METADATA_PERIOD;

/// Beyond this number, the APIs that are not served are forgotten.
const APIS_MAX: usize = 10_000;
/// Only so much of a cluster ID is kept and compared. Kafka's own have 22 characters.
const ID_CHARACTERS_MAX: usize = 255;
/// A longer file counts as corrupt.
const FILE_BYTES_MAX: u64 = 32 * 1024 * 1024;
/// The default of a broker's `transaction.max.timeout.ms`.
const TRANSACTION_TIMEOUT_MAX: Duration = Duration::from_secs(900);

/// The latest cluster of each API, by the API's ID. Later releases must be able to read its JSON.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(super) struct ClusterHistory(BTreeMap<String, LastCluster>);

/// What an edge remembers of one API. Times are Unix milliseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default)]
pub(crate) struct LastCluster {
    pub(crate) id: Option<String>,
    pub(crate) switched_ms: Option<u64>,
    /// Whether a transactional producer without a tag may be of a former cluster. That never expires: it does not
    /// learn that its transaction has timed out there, and can commit at any later time.
    pub(crate) fences_untagged: bool,
    /// When `id` replaced another one. Unlike `switched_ms`, it ignores new addresses of the same cluster.
    replaced_ms: Option<u64>,
    /// When this edge itself saw that. It is reported to the control plane, so a restart must not change it.
    pub(super) changed_ms: Option<u64>,
}

impl LastCluster {
    /// Whether a transaction can still be open in the former cluster.
    pub(crate) fn may_have_split_transactions(&self) -> bool {
        self.replaced_ms.is_some_and(|replaced_ms| {
            Duration::from_millis(now_ms().saturating_sub(replaced_ms)) < TRANSACTION_TIMEOUT_MAX
        })
    }

    fn begin_switch(&mut self) {
        // Connections notice a switch by a different time.
        self.switched_ms =
            Some(now_ms()).max(self.switched_ms.map(|last_ms| last_ms.saturating_add(1)));
        self.changed_ms = self.switched_ms;
    }
}

impl ClusterHistory {
    pub(super) fn read(path: &Path) -> io::Result<Self> {
        let mut bytes = Vec::new();
        File::open(path)?
            .take(FILE_BYTES_MAX)
            .read_to_end(&mut bytes)?;
        let mut history: Self = serde_json::from_slice(&bytes)?;
        for last in history.0.values_mut() {
            last.switched_ms = last.switched_ms.map(restart_if_recent);
            last.replaced_ms = last.replaced_ms.map(restart_if_recent);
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

    /// Begins the history of an API with what other edges have seen.
    pub(super) fn inherit(&mut self, api: &str, known: &KnownCluster) {
        let last = self.0.entry(api.to_owned()).or_default();
        last.id = Some(known.id.clone());
        last.fences_untagged = known.fences_untagged;
        last.replaced_ms = known.changed_ms.map(restart_if_recent);
        // Otherwise the edge is already following the announcement of that switch.
        if known.changed_ms > last.switched_ms {
            last.switched_ms = last.replaced_ms;
        }
    }

    /// Takes what the active version of an API knows. Returns true if any of it is new.
    pub(super) fn record(
        &mut self,
        api: &str,
        id: Option<String>,
        switched_ms: Option<u64>,
        tags: ProducerTags,
    ) -> bool {
        let id = id.map(|id| shorten_id(&id));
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
            last.begin_switch();
        }
        last.fences_untagged = match tags {
            ProducerTags::Issued => last.id.is_some(),
            ProducerTags::Required => last.switched_ms.is_some(),
        };
        // Without a former ID, this is the time of an announced switch.
        last.replaced_ms = last.switched_ms;
        last.id = id;
        true
    }

    /// Begins a switch because all other edges have reported other clusters, as in a failover to a new region. Every running
    /// client then comes from one of those.
    pub(super) fn record_unreported(&mut self, api: &str) {
        let last = self.0.get_mut(api);
        if let Some(last) = last.filter(|last| last.changed_ms.is_none()) {
            tracing::info!(
                tidegate.api.id = api,
                current = last.id.as_deref(),
                "a Kafka API uses an additional cluster, which its clients see as a switch"
            );
            last.begin_switch();
            (last.replaced_ms, last.fences_untagged) = (last.switched_ms, true);
        }
    }

    pub(super) fn prune(&mut self, is_served: impl Fn(&str) -> bool) {
        if self.0.len() > APIS_MAX {
            self.0.retain(|api, _| is_served(api));
        }
    }
}

pub(super) fn shorten_id(id: &str) -> String {
    id.chars().take(ID_CHARACTERS_MAX).collect()
}

/// Returns the time of a switch for an edge that learns of it now. Clients may have been waiting for this edge, so a
/// recent switch begins now for them.
pub(super) fn restart_if_recent(switched_ms: u64) -> u64 {
    let now = now_ms();
    if Duration::from_millis(now.saturating_sub(switched_ms)) < STALE_METADATA_PERIOD {
        now
    } else {
        switched_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untagged_producers_are_fenced_from_a_switch_on() {
        use ProducerTags::{Issued, Required};

        for (steps, expected) in [
            ([("a", Issued), ("b", Issued), ("b", Issued)], true),
            ([("a", Issued), ("a", Issued), ("a", Required)], false),
            ([("a", Issued), ("b", Required), ("a", Issued)], true),
            // The edge has started long after the change.
            ([("b", Required); 3], true),
            ([("b", Issued); 3], false),
        ] {
            let mut history = ClusterHistory::default();
            for (id, tags) in steps {
                history.record("orders", Some(id.to_owned()), Some(1), tags);
            }
            assert_eq!(
                history.get("orders").unwrap().fences_untagged,
                expected,
                "{steps:?}"
            );
        }
    }

    #[test]
    fn only_a_recent_change_of_cluster_splits_transactions() {
        let now = Some(now_ms());
        for (steps, expected) in [
            ([("a", None), ("b", None)], true),
            ([("a", None), ("a", now)], false),
            // The edge has started after an announced switch.
            ([("b", now); 2], true),
            ([("b", Some(1)); 2], false),
        ] {
            let mut history = ClusterHistory::default();
            for (id, announced_ms) in steps {
                history.record(
                    "orders",
                    Some(id.to_owned()),
                    announced_ms,
                    ProducerTags::Issued,
                );
            }
            let last = history.get("orders").unwrap();
            assert_eq!(last.may_have_split_transactions(), expected, "{steps:?}");
        }
    }

    #[test]
    fn unknown_fields_of_the_file_are_ignored() {
        let file = r#"{"orders": {"id": "a", "fences_untagged": true, "had_tags": true}}"#;
        let history: ClusterHistory = serde_json::from_str(file).unwrap();
        assert!(history.get("orders").unwrap().fences_untagged);
    }

    #[test]
    fn the_file_is_bounded_and_outlasts_a_failed_write() {
        let directory = tempfile::tempdir().unwrap();
        let (path, mut history) = (directory.path().join("history"), ClusterHistory::default());
        history.record(
            "orders",
            Some("x".repeat(30_000)),
            None,
            ProducerTags::Issued,
        );
        history.write(&path).unwrap();
        assert!(fs::metadata(&path).unwrap().len() < 1000);

        fs::create_dir(path.with_extension("tmp")).unwrap();
        ClusterHistory::default().write(&path).unwrap_err();
        assert_eq!(ClusterHistory::read(&path).unwrap().0, history.0);
    }
}

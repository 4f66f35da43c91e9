//! What a result lacks although all nodes have responded: deleted data, removed nodes, and edges that have not reported.

use std::{collections::BTreeSet, ops};

use futures::future::join_all;
use tidegate_analytics::INTERVAL_MS;
use tidegate_proto::analytics::v1::{Dimension, RollupQuery, StoreStatus, Table};
use tidegate_telemetry::clock::now_ms;

use crate::{Analytics, StoreError, range::Range};

/// An edge is silent if it has reported nothing for this long. It reports every interval.
const SILENT_MS: u64 = 3 * INTERVAL_MS;

/// The two kinds of data, each with its own retention.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Data {
    Rollups,
    Logs,
}

/// The times before which data is deleted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Deleted {
    expired_ms: u64,
    /// For lack of space, on any node.
    evicted_ms: u64,
}

impl Deleted {
    /// Returns from when a result that starts at `from_ms` is complete; 0 if all of it is. A query without a start asks for
    /// what the retention keeps.
    pub(crate) fn complete_from_ms(self, from_ms: u64) -> u64 {
        let complete_ms = self.expired_ms.max(self.evicted_ms);
        let wanted_ms = if from_ms == 0 {
            self.expired_ms
        } else {
            from_ms
        };
        if complete_ms > wanted_ms {
            complete_ms
        } else {
            0
        }
    }
}

impl Analytics {
    /// Returns the status of each node's store, without evictions of what has expired since. A node that does not respond is
    /// left out.
    pub async fn statuses(&self) -> Vec<(u64, StoreStatus)> {
        let stores = self.stores();
        let statuses = join_all(stores.iter().map(|(_, store)| store.status())).await;
        let (rollups_ms, logs_ms) = (self.expired_ms(Data::Rollups), self.expired_ms(Data::Logs));
        let current = stores
            .iter()
            .zip(statuses)
            .filter_map(|((node, _), status)| {
                let mut status = status.ok()?;
                for (evicted_ms, expired_ms) in [
                    (&mut status.rollups_evicted_ms, rollups_ms),
                    (&mut status.logs_evicted_ms, logs_ms),
                ] {
                    *evicted_ms = Some(*evicted_ms)
                        .filter(|time_ms| *time_ms > expired_ms)
                        .unwrap_or(0);
                }
                Some((*node, status))
            });
        current.collect()
    }

    /// Returns the edges of `environments` that have reported shortly before `end_ms`.
    ///
    /// # Errors
    /// When no store responds.
    pub async fn reporting_edges(
        &self,
        environments: Vec<String>,
        end_ms: u64,
    ) -> Result<BTreeSet<String>, StoreError> {
        let Ok(range) = Range::new(
            (end_ms.saturating_sub(SILENT_MS), end_ms),
            None,
            INTERVAL_MS,
            now_ms(),
        ) else {
            return Ok(BTreeSet::new());
        };
        let query = RollupQuery {
            table: Table::Report.into(),
            environments,
            from_ms: range.from_ms,
            to_ms: range.to_ms,
            group_by: Dimension::Edge.into(),
            ..RollupQuery::default()
        };
        Ok(self
            .aggregate(query)
            .await?
            .value
            .into_iter()
            .map(|cell| cell.key)
            .collect())
    }

    /// Returns those of `nodes` that were removed from the cluster.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn removed_among(&self, nodes: &[u64]) -> Result<Vec<u64>, StoreError> {
        let removed = self
            .node
            .removed_nodes()
            .map_err(|error| StoreError::unavailable(&error))?;
        Ok(removed
            .into_iter()
            .map(|(node, _)| node)
            .filter(|node| nodes.contains(node))
            .collect())
    }

    pub(crate) async fn deleted_before(&self, data: Data) -> Deleted {
        let evicted = self
            .statuses()
            .await
            .into_iter()
            .map(|(_, status)| match data {
                Data::Rollups => status.rollups_evicted_ms,
                Data::Logs => status.logs_evicted_ms,
            });
        Deleted {
            expired_ms: self.expired_ms(data),
            evicted_ms: evicted.max().unwrap_or(0),
        }
    }

    /// Adds to `missing` the removed nodes that would still store data of `range`.
    pub(crate) fn with_removed(
        &self,
        missing: Vec<u64>,
        data: Data,
        range: ops::Range<u64>,
    ) -> Result<Vec<u64>, StoreError> {
        if !self.is_embedded() {
            return Ok(missing);
        }
        let from_ms = range.start.max(self.expired_ms(data));
        let mut removed = self
            .node
            .removed_nodes()
            .map_err(|error| StoreError::unavailable(&error))?;
        removed.retain(|(_, membership)| membership.end > from_ms && membership.start < range.end);
        let all = BTreeSet::from_iter(removed.into_iter().map(|(node, _)| node).chain(missing));
        Ok(all.into_iter().collect())
    }

    fn expired_ms(&self, data: Data) -> u64 {
        match data {
            Data::Rollups => self.retention.rollups_start_ms(now_ms()),
            Data::Logs => self.retention.logs_start_ms(now_ms()),
        }
    }
}

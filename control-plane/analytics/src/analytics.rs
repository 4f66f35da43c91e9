//! The analytics of a cluster, as one node sees them.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use tidegate_control_peers::{NodeContext, Peers};
use tidegate_proto::{
    admin::v1::QueryAnalyticsResponse,
    analytics::v1::{Cell, EdgeBatch, LogPage, LogQuery, RollupQuery},
};
use tidegate_telemetry::tasks::Tasks;

use crate::{
    Backend, OpenSearch, Partial, ReportQuery, Settings, SettingsError, Sqlite, Store, StoreError,
    coverage::Data, handoff::Handoff, peer::PeerStore, reader::Reader, retention::Retention,
};

/// Free space that the embedded store leaves above the node's reserve, for Raft snapshots and
/// compactions.
const DISK_MARGIN_BYTES: u64 = 1 << 30;

/// Takes batches and runs queries.
#[derive(Debug)]
pub struct Analytics {
    pub(crate) node: Arc<NodeContext>,
    pub(crate) store: Arc<dyn Store>,
    peers: Arc<Peers>,
    pub(crate) retention: Retention,
    /// `None` if all nodes share one store.
    handoff: Option<Arc<Handoff>>,
    batches: AtomicU64,
    failures: AtomicU64,
    is_failing: AtomicBool,
}

/// What a node has done since it started.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Activity {
    pub batches: u64,
    /// Batches that it could not store.
    pub failures: u64,
    /// The size of its store.
    pub bytes: u64,
}

impl Analytics {
    /// Opens the store. One that is unavailable does not fail this, but the calls that need it.
    ///
    /// # Errors
    /// Fails if the settings are unusable.
    pub fn start(
        settings: &Settings,
        node: Arc<NodeContext>,
        peers: Arc<Peers>,
        tasks: &Tasks,
    ) -> Result<Arc<Self>, SettingsError> {
        let (store, handoff): (Arc<dyn Store>, _) = match &settings.backend {
            Backend::OpenSearch(search) => {
                let store = Arc::new(OpenSearch::new(search, settings.retention)?);
                tasks.spawn("analytics retention", Arc::clone(&store).maintain());
                (store, None)
            }
            Backend::Embedded => {
                let folder = node.data_dir.join("analytics");
                let free_min = node.disk_reserve_bytes.saturating_add(DISK_MARGIN_BYTES);
                let (store, context) = (
                    Sqlite::open(&folder, settings.retention, free_min),
                    Arc::clone(&node),
                );
                let store = Arc::new(store.upgrading_when(move || context.has_monitoring_level()));
                // So that files expire on a node that gets no batches. Calls report a failure.
                tasks.spawn("analytics store", Arc::clone(&store).start_early());
                let handoff = Arc::new(Handoff::new(folder.join("handoff"), free_min));
                let forwarding =
                    Arc::clone(&handoff).run(node.node_id, store.clone(), Arc::clone(&peers));
                tasks.spawn("analytics handoff", forwarding);
                (store, Some(handoff))
            }
        };
        Ok(Arc::new(Self {
            node,
            store,
            peers,
            retention: settings.retention,
            handoff,
            batches: AtomicU64::new(0),
            failures: AtomicU64::new(0),
            is_failing: AtomicBool::new(false),
        }))
    }

    /// Returns totals, series and groups, without names and deployments.
    ///
    /// # Errors
    /// Fails if no store responds, or the query is too expensive.
    pub async fn report(&self, query: &ReportQuery) -> Result<QueryAnalyticsResponse, StoreError> {
        let (stores, (from_ms, to_ms)) = (self.stores(), query.range_ms());
        let (report, deleted) = tokio::join!(
            Reader::new(&stores).report(query),
            self.deleted_before(Data::Rollups)
        );
        let report = report?;
        let missing_nodes =
            self.with_removed(report.missing_nodes.clone(), Data::Rollups, from_ms..to_ms)?;
        Ok(QueryAnalyticsResponse {
            missing_nodes,
            complete_from_ms: deleted.complete_from_ms(from_ms),
            ..report
        })
    }

    /// Sums rollups. Cells are ordered by group and then time.
    ///
    /// # Errors
    /// Like [`Analytics::report`].
    pub async fn aggregate(&self, query: RollupQuery) -> Result<Partial<Vec<Cell>>, StoreError> {
        let stores = self.stores();
        let reader = Reader::new(&stores);
        let range = query.from_ms..query.to_ms;
        let value = reader.aggregate(query).await?;
        let missing_nodes = self.with_removed(reader.into_missing(), Data::Rollups, range)?;
        Ok(Partial {
            value,
            missing_nodes,
            complete_from_ms: 0,
        })
    }

    /// Returns the newest matching log records.
    ///
    /// # Errors
    /// Like [`Analytics::report`].
    pub async fn search(&self, query: LogQuery) -> Result<Partial<LogPage>, StoreError> {
        let stores = self.stores();
        let reader = Reader::new(&stores);
        let (value, deleted) = tokio::join!(
            reader.search(query.clone()),
            self.deleted_before(Data::Logs)
        );
        let value = value?;
        // A full page does not reach back to the start of the range, unless all matches are counted.
        let is_full = value.records.len() >= query.limit as usize && query.count_limit == 0;
        let oldest_ms = value
            .records
            .last()
            .filter(|_| is_full)
            .map_or(0, |oldest| oldest.time_ms);
        let stored_from_ms = query.log_filter.map_or(0, |filter| filter.stored_from_ms);
        let from_ms = query.from_ms.max(oldest_ms).max(stored_from_ms);
        let missing_nodes =
            self.with_removed(reader.into_missing(), Data::Logs, from_ms..query.to_ms)?;
        Ok(Partial {
            value,
            missing_nodes,
            complete_from_ms: deleted.complete_from_ms(from_ms),
        })
    }

    pub fn activity(&self) -> Activity {
        Activity {
            batches: self.batches.load(Ordering::Relaxed),
            failures: self.failures.load(Ordering::Relaxed),
            bytes: self.store.bytes(),
        }
    }

    /// Whether each node stores a part of the data.
    pub fn is_embedded(&self) -> bool {
        self.handoff.is_some()
    }

    /// Stores a batch, or keeps it for the node that it was first sent to.
    pub(crate) async fn accept(&self, batch: EdgeBatch) -> Result<(), StoreError> {
        let first_node = batch.batch.as_ref().map_or(0, |batch| batch.first_node);
        let result = match &self.handoff {
            Some(handoff) if ![0, self.node.node_id].contains(&first_node) => {
                Arc::clone(handoff).keep(batch).await
            }
            _ => self.store.write(batch).await,
        };
        let counter = match result {
            Ok(()) => &self.batches,
            Err(_) => &self.failures,
        };
        counter.fetch_add(1, Ordering::Relaxed);
        // Every edge retries, so only changes are logged.
        match &result {
            Ok(()) if self.is_failing.swap(false, Ordering::Relaxed) => {
                tracing::info!("analytics are stored again");
            }
            Err(error @ StoreError::Unavailable(_))
                if !self.is_failing.swap(true, Ordering::Relaxed) =>
            {
                tracing::warn!(%error, "cannot store analytics; edges buffer them");
            }
            _ => {}
        }
        result
    }

    pub(crate) fn stores(&self) -> Vec<(u64, Arc<dyn Store>)> {
        let others = self.handoff.as_ref().map(|_| self.peers.other_members());
        let others = others.into_iter().flatten().map(|node| {
            let store: Arc<dyn Store> = Arc::new(PeerStore::new(Arc::clone(&self.peers), node));
            (node, store)
        });
        let own = (self.node.node_id, Arc::clone(&self.store));
        [own].into_iter().chain(others).collect()
    }
}

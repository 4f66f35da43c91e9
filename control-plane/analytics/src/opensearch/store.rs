//! Writes, queries and retention on the search engine.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use reqwest::Method;
use serde_json::Value;
use tidegate_model::{lenient::Lenient as _, lenient_structs};
use tidegate_proto::analytics::v1::{Cell, EdgeBatch, LogPage, LogQuery, RollupQuery, StoreStatus};
use tidegate_telemetry::{clock::now_ms, reload::Reloadable, tasks};
use tokio::{
    sync::{Mutex, Semaphore, watch},
    time::Instant,
};

use super::{
    OpenSearchSettings,
    client::{Client, rejection},
    documents,
    indices::{self, Kind},
    queries::{self, LogHits, RollupPage},
};
use crate::{
    Retention, Store, StoreError,
    rows::Rows,
    schema::DAY_MS,
    store::{CELLS_MAX, QUERY_TIMEOUT},
};

const RETENTION_INTERVAL: Duration = Duration::from_secs(300);
/// Maximum number of batches that a node writes at a time.
const WRITES_MAX: usize = 8;
/// The status of a bulk item whose document exists.
const CONFLICT: u64 = 409;

lenient_structs! {
    struct BulkItem<'a> {
        result: &'a Value = "create",
        status: Option<u64> = "create" / "status",
    }

    /// Whether a search is complete.
    struct Completion<'a> {
        timed_out: Option<bool> = "timed_out",
        successful_shards: &'a Value = "_shards" / "successful",
        total_shards: &'a Value = "_shards" / "total",
    }
}

/// The store on OpenSearch or Elasticsearch.
#[derive(Debug)]
pub struct OpenSearch {
    client: Reloadable<Client>,
    prefix: String,
    retention: Retention,
    /// Cleared by a failed write, after which the engine may be a new one.
    has_templates: Mutex<bool>,
    writes: Semaphore,
    bytes: AtomicU64,
    status: watch::Sender<StoreStatus>,
}

impl OpenSearch {
    /// Creates the store, and sends nothing.
    pub fn new(settings: &OpenSearchSettings, retention: Retention) -> Self {
        Self {
            client: settings.client.clone(),
            prefix: settings.index_prefix.clone(),
            retention,
            has_templates: Mutex::new(false),
            writes: Semaphore::new(WRITES_MAX),
            bytes: AtomicU64::new(0),
            status: watch::Sender::default(),
        }
    }

    /// Applies the retention until it is cancelled. Every node does, with the same result.
    pub(crate) async fn maintain(self: Arc<Self>) {
        loop {
            let error = self.apply_retention().await.err();
            if let Some(error) = &error {
                tracing::warn!(%error, "cannot apply the retention of analytics");
            }
            let error = error.map(|error| error.to_string()).unwrap_or_default();
            self.status
                .send_modify(|status| status.retention_error = error);
            tokio::time::sleep(RETENTION_INTERVAL).await;
        }
    }

    /// Deletes the indices that have expired or do not fit.
    ///
    /// # Errors
    /// Fails if the engine does.
    pub async fn apply_retention(&self) -> Result<(), StoreError> {
        let (mut partitions, now_ms) = (Vec::new(), now_ms());
        for kind in Kind::ALL {
            let pattern = kind.pattern(&self.prefix);
            // `_cat/indices` would need a right on the whole cluster.
            let path = format!("{pattern}/_stats/store?filter_path=indices.*.primaries");
            let listed = self
                .client
                .current()
                .send(Method::GET, &path, String::new())
                .await?;
            partitions.extend(indices::partitions(kind, &self.prefix, &listed, now_ms));
        }
        let bytes_max = self.retention.bytes_max;
        for index in self
            .retention
            .take_excess(&mut partitions, bytes_max, now_ms)
        {
            let path = format!("{}?ignore_unavailable=true", index.id);
            self.client
                .current()
                .send(Method::DELETE, &path, String::new())
                .await?;
        }
        let bytes = partitions.iter().map(|index| index.bytes).sum();
        self.bytes.store(bytes, Ordering::Relaxed);
        // Any node may have deleted an index. One has if another index of the largest size would not fit.
        let largest = partitions
            .iter()
            .map(|index| index.bytes)
            .max()
            .unwrap_or(0);
        let start_ms = |has_logs| {
            let oldest = partitions.iter().find(|index| index.has_logs == has_logs);
            oldest
                .filter(|_| bytes.saturating_add(largest) > bytes_max)
                .map_or(0, |index| index.end_ms - DAY_MS)
        };
        self.status.send_modify(|status| {
            (status.rollups_evicted_ms, status.logs_evicted_ms) = (start_ms(false), start_ms(true))
        });
        Ok(())
    }

    async fn install_templates(&self) -> Result<(), StoreError> {
        let mut has_templates = self.has_templates.lock().await;
        if !*has_templates {
            for kind in Kind::ALL {
                let path = format!("_index_template/{}", kind.name(&self.prefix));
                let template = kind.template(&self.prefix);
                self.client
                    .current()
                    .send(Method::PUT, &path, template.to_string())
                    .await?;
                // A template applies only to new indices, and existing ones can lack fields.
                let path = format!(
                    "{}/_mapping?allow_no_indices=true&ignore_unavailable=true",
                    kind.pattern(&self.prefix)
                );
                if let Err(error) = self
                    .client
                    .current()
                    .send(Method::PUT, &path, kind.mappings().to_string())
                    .await
                {
                    tracing::warn!(%error, "cannot add fields to the existing indices; queries find them from the next day on");
                }
            }
            *has_templates = true;
        }
        Ok(())
    }

    async fn send_bulk(&self, bodies: Vec<String>) -> Result<(), StoreError> {
        for body in bodies {
            let path = "_bulk?filter_path=items.create.status,items.create.error.type";
            let response = self.client.current().send(Method::POST, path, body).await?;
            let items = response["items"].as_array();
            for item in items.ok_or_else(|| rejection(200, &response))? {
                let item = BulkItem::of(item);
                match item.status.unwrap_or(0) {
                    200..300 | CONFLICT => {}
                    status => return Err(rejection(status, item.result)),
                }
            }
        }
        Ok(())
    }

    /// Fails if a shard does, so that a part is never taken for the whole.
    async fn run(&self, kind: Kind, search: Value, deadline: Instant) -> Result<Value, StoreError> {
        let remaining_ms = deadline
            .saturating_duration_since(Instant::now())
            .as_millis();
        if remaining_ms == 0 {
            return Err(StoreError::TooExpensive);
        }
        let path = format!(
            "{}/_search?timeout={remaining_ms}ms",
            kind.pattern(&self.prefix)
        );
        let client = self.client.current();
        let response = client.send(Method::POST, &path, search.to_string());
        let grace = Duration::from_secs(1);
        let response = tokio::time::timeout_at(deadline + grace, response).await;
        let silent = |_elapsed| Err(StoreError::Unavailable("no response in time".to_owned()));
        let response = response.unwrap_or_else(silent)?;
        let done = Completion::of(&response);
        match done.timed_out {
            None => Err(rejection(200, &response)),
            Some(true) => Err(StoreError::TooExpensive),
            Some(false) if done.successful_shards == done.total_shards => Ok(response),
            Some(false) => Err(StoreError::Unavailable("a shard has failed".to_owned())),
        }
    }
}

#[tonic::async_trait]
impl Store for OpenSearch {
    async fn write(&self, batch: EdgeBatch) -> Result<(), StoreError> {
        let _permit = self.writes.acquire().await;
        self.install_templates().await?;
        let (rows, prefix) = (
            Rows::off_thread(batch, self.retention).await?,
            self.prefix.clone(),
        );
        let bodies = tasks::blocking(move || documents::bulk_bodies(&rows, &prefix)).await;
        let bodies = bodies.map_err(|panic| StoreError::unavailable(&panic))??;
        let result = self.send_bulk(bodies).await;
        if result.is_err() {
            *self.has_templates.lock().await = false;
        }
        result
    }

    async fn aggregate(&self, query: RollupQuery) -> Result<Vec<Cell>, StoreError> {
        let deadline = Instant::now() + QUERY_TIMEOUT;
        let (mut cells, mut after) = (Vec::new(), None);
        while cells.len() <= CELLS_MAX {
            let response = self.run(Kind::Rollups, queries::rollups(&query, after), deadline);
            let response = response.await?;
            let RollupPage { buckets, after_key } = RollupPage::of(&response);
            cells.extend(buckets.iter().map(|bucket| queries::cell(&query, bucket)));
            if buckets.len() < queries::page_size(&query) {
                return Ok(cells);
            }
            after = Some(after_key.clone());
        }
        Err(StoreError::TooExpensive)
    }

    async fn search(&self, query: LogQuery) -> Result<LogPage, StoreError> {
        let response = self.run(
            Kind::Logs,
            queries::logs(&query),
            Instant::now() + QUERY_TIMEOUT,
        );
        let response = response.await?;
        let LogHits { hits, total } = LogHits::of(&response);
        let records = hits.iter().map(|hit| documents::to_record(&hit["_source"]));
        let count = total.unwrap_or(0);
        Ok(LogPage {
            records: records.collect::<Result<_, _>>()?,
            count: u32::try_from(count)
                .unwrap_or(u32::MAX)
                .min(query.count_limit),
        })
    }

    async fn status(&self) -> Result<StoreStatus, StoreError> {
        Ok(self.status.borrow().clone())
    }

    fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

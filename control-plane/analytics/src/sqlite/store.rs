//! The asynchronous interface of the embedded store.

use std::{
    collections::BTreeMap,
    fmt,
    fs::DirBuilder,
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
        mpsc::{SyncSender, sync_channel},
    },
    time::Instant,
};

use tidegate_control_fairness::{Caller, Concurrency, FairQueue, SharedResource};
use tidegate_proto::analytics::v1::{Cell, EdgeBatch, LogPage, LogQuery, RollupQuery, StoreStatus};
use tidegate_telemetry::{clock::now_ms, tasks};
use tokio::sync::{OnceCell, oneshot, watch};

use super::{
    evictions, migration, rollup_reads,
    segments::Segments,
    writer::{Job, Writer},
};
use crate::{
    Retention, Store, StoreError,
    rows::Rows,
    store::{QUERY_TIMEOUT, merge_cells},
};

/// Maximum number of queries that run at a time, each on a thread.
const QUERIES: Concurrency = Concurrency { soft: 4, hard: 6 };
/// Maximum number of batches that wait for the writer.
const JOBS_MAX: usize = 4096;

/// The embedded store. Its writer ends when it is dropped.
pub struct Sqlite {
    status: watch::Sender<StoreStatus>,
    folder: PathBuf,
    retention: Retention,
    free_bytes_min: u64,
    started: OnceCell<(Arc<Segments>, SyncSender<Job>)>,
    queries: FairQueue,
    bytes: Arc<AtomicU64>,
}

impl fmt::Debug for Sqlite {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Sqlite")
            .field("folder", &self.folder)
            .finish_non_exhaustive()
    }
}

impl Sqlite {
    /// Returns the store in `folder`, which is read when it is first used. It deletes its oldest
    /// files, and then rejects batches, to leave `free_bytes_min` on the disk.
    pub fn open(folder: &Path, retention: Retention, free_bytes_min: u64) -> Self {
        Self {
            folder: folder.to_owned(),
            retention,
            free_bytes_min,
            started: OnceCell::new(),
            queries: FairQueue::new(SharedResource::AnalyticsQueries, QUERIES),
            bytes: Arc::default(),
            status: watch::Sender::default(),
        }
    }

    /// Starts the store before its first use, and returns whether that has succeeded.
    pub(crate) async fn start_early(self: Arc<Self>) -> bool {
        self.start().await.is_ok()
    }

    /// Migrates and lists the files and starts the writer, unless that is done.
    async fn start(&self) -> Result<&(Arc<Segments>, SyncSender<Job>), StoreError> {
        let start = || async {
            let (folder, status) = (self.folder.clone(), self.status.clone());
            let segments = tasks::blocking(move || {
                // Logged payloads are for the node's user alone.
                DirBuilder::new()
                    .recursive(true)
                    .mode(0o700)
                    .create(&folder)?;
                status.send_replace(evictions::read(&folder));
                migration::run(&folder)?;
                Segments::load(&folder, now_ms())
            });
            let segments = Arc::new(segments.await??);
            let writer = Writer {
                status: self.status.clone(),
                folder: self.folder.clone(),
                retention: self.retention,
                free_bytes_min: self.free_bytes_min,
                segments: Arc::clone(&segments),
                bytes: Arc::clone(&self.bytes),
                open_segment: None,
                open_rollups: BTreeMap::new(),
            };
            let (jobs, received) = sync_channel(JOBS_MAX);
            let thread = std::thread::Builder::new().name("analytics".to_owned());
            thread.spawn(move || writer.run(&received))?;
            Ok((segments, jobs))
        };
        let started = self.started.get_or_try_init(start).await;
        started.map_err(|error: io::Error| StoreError::in_file(&self.folder, &error))
    }

    /// Runs a query on a thread, and passes it its deadline.
    async fn query<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Segments, Instant) -> Result<T, StoreError> + Send + 'static,
    ) -> Result<T, StoreError> {
        let deadline = Instant::now() + QUERY_TIMEOUT;
        let segments = Arc::clone(&self.start().await?.0);
        let permit = self.queries.acquire(Caller::current());
        let permit = tokio::time::timeout(QUERY_TIMEOUT, permit).await;
        let permit = permit.map_err(|_elapsed| overloaded())?;
        let result = tasks::blocking(move || {
            let _permit = permit;
            work(&segments, deadline)
        });
        // The deadline cannot interrupt a disk that does not respond.
        let result = tokio::time::timeout(2 * QUERY_TIMEOUT, result).await;
        let result = result.map_err(|_elapsed| overloaded())?;
        let result = result.map_err(|panic| StoreError::unavailable(&panic))?;
        if let Err(error @ StoreError::Unavailable(_)) = &result {
            tracing::warn!(%error, "cannot query analytics");
        }
        result
    }
}

#[tonic::async_trait]
impl Store for Sqlite {
    async fn write(&self, batch: EdgeBatch) -> Result<(), StoreError> {
        let (_, jobs) = self.start().await?;
        let rows = Rows::off_thread(batch, self.retention).await?;
        let (reply, result) = oneshot::channel();
        jobs.try_send((rows, reply)).map_err(|_full| overloaded())?;
        result
            .await
            .map_err(|error| StoreError::unavailable(&error))?
    }

    async fn aggregate(&self, query: RollupQuery) -> Result<Vec<Cell>, StoreError> {
        let folder = self.folder.clone();
        let cells = self.query(move |_, deadline| {
            rollup_reads::aggregate(&folder, &query, deadline).map(merge_cells)
        });
        cells.await
    }

    async fn search(&self, query: LogQuery) -> Result<LogPage, StoreError> {
        let page = self.query(move |segments, deadline| segments.search(&query, deadline));
        page.await
    }

    async fn status(&self) -> Result<StoreStatus, StoreError> {
        Ok(match self.start().await {
            Ok(_) => self.status.borrow().clone(),
            Err(error) => StoreStatus {
                write_error: error.to_string(),
                ..StoreStatus::default()
            },
        })
    }

    fn bytes(&self) -> u64 {
        self.bytes.load(Ordering::Relaxed)
    }
}

fn overloaded() -> StoreError {
    StoreError::Unavailable("it is overloaded".to_owned())
}

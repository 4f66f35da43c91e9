//! The interface that both stores implement.

use std::{collections::BTreeMap, fmt::Debug, time::Duration};

use tidegate_proto::analytics::v1::{
    Cell, EdgeBatch, LogPage, LogQuery, LogRecord, Measures, RollupQuery, StoreStatus,
};
use tidegate_wire::analytics::measures;

use crate::StoreError;

/// Time after which a store gives up a query.
pub(crate) const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum number of cells in the result of one store.
pub(crate) const CELLS_MAX: usize = 100_000;

/// Keeps rollups and log records, and deletes them when their retention ends.
#[tonic::async_trait]
pub trait Store: Debug + Send + Sync {
    /// Stores a batch durably. Repeating this, also after a failure, stores nothing twice.
    async fn write(&self, batch: EdgeBatch) -> Result<(), StoreError>;

    /// Sums the matching rollups by group and bucket. Cells are in no order, and none is empty.
    async fn aggregate(&self, query: RollupQuery) -> Result<Vec<Cell>, StoreError>;

    /// Returns the newest matching records.
    async fn search(&self, query: LogQuery) -> Result<LogPage, StoreError>;

    /// Returns the size of what is stored, as of the last check of the retention.
    fn bytes(&self) -> u64;

    /// Returns what keeps it from storing all data, as of the last check of the retention.
    async fn status(&self) -> Result<StoreStatus, StoreError>;
}

/// Adds up the cells of the same group and bucket, and orders them by group and then time.
pub(crate) fn merge_cells(cells: impl IntoIterator<Item = Cell>) -> Vec<Cell> {
    let mut merged = BTreeMap::<_, Measures>::new();
    for cell in cells {
        let total = merged.entry((cell.key, cell.time_ms)).or_default();
        measures::add(total, &cell.measures.unwrap_or_default());
    }
    let cells = merged.into_iter().map(|((key, time_ms), total)| Cell {
        key,
        time_ms,
        measures: Some(total),
    });
    cells.collect()
}

/// Orders records as a page has them, and keeps the first `limit`.
pub(crate) fn keep_newest(records: &mut Vec<LogRecord>, limit: u32) {
    records.sort_unstable_by(|a, b| (b.time_ms, &b.id).cmp(&(a.time_ms, &a.id)));
    records.truncate(limit as usize);
}

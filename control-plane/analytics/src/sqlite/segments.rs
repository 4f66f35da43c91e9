//! The files of log records, `logs-NUMBER.sqlite`. Records are appended to the last.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    time::Instant,
};

use parking_lot::Mutex;
use rusqlite::Connection;
use tidegate_proto::analytics::v1::{LogPage, LogQuery};

use super::{batches, connection, records, sql::Clause};
use crate::{
    StoreError, condition,
    rows::Rows,
    schema::DAY_MS,
    store::{QUERY_TIMEOUT, keep_newest},
};

/// Records at which a segment is full. Until then every search scans it.
const RECORDS_MAX: u64 = 50_000;

/// The times of a segment's oldest and newest record, or a wider range.
#[derive(Debug, Clone, Copy)]
pub(super) struct Extent {
    pub first_ms: u64,
    pub last_ms: u64,
    /// No record was stored later.
    stored_ms: u64,
}

/// The list of segments, which the writer changes and searches read.
#[derive(Debug)]
pub(super) struct Segments {
    folder: PathBuf,
    /// By number.
    extents: Mutex<BTreeMap<u64, Extent>>,
}

/// The segment that is being written.
#[derive(Debug)]
pub(super) struct OpenSegment {
    pub number: u64,
    connection: Connection,
}

/// Returns the numbers of the segments in `folder`.
pub(super) fn numbers(folder: &Path) -> io::Result<Vec<u64>> {
    let names = connection::list(folder, "logs-")?;
    Ok(names.iter().filter_map(|name| name.parse().ok()).collect())
}

pub(super) fn path(folder: &Path, number: u64) -> PathBuf {
    folder.join(format!("logs-{number:08}.sqlite"))
}

impl Segments {
    pub(super) fn load(folder: &Path, now_ms: u64) -> io::Result<Self> {
        let segments = Self {
            folder: folder.to_owned(),
            extents: Mutex::default(),
        };
        for number in numbers(folder)? {
            let deadline = Instant::now() + QUERY_TIMEOUT;
            let extent = connection::read(&segments.path(number), deadline, records::extent);
            // It may have any record, so searches report the error until it expires or is deleted.
            let (first_ms, last_ms, _) = extent
                .inspect_err(|error| tracing::error!(%error, "cannot read a file of logs"))
                .map_or((0, now_ms, 0), Option::unwrap_or_default);
            let extent = Extent {
                first_ms,
                last_ms,
                stored_ms: now_ms,
            };
            segments.extents.lock().insert(number, extent);
        }
        Ok(segments)
    }

    pub(super) fn path(&self, number: u64) -> PathBuf {
        path(&self.folder, number)
    }

    pub(super) fn extents(&self) -> Vec<(u64, Extent)> {
        self.extents.lock().clone().into_iter().collect()
    }

    pub(super) fn remove(&self, number: u64) -> Result<(), StoreError> {
        connection::remove(&self.path(number))?;
        self.extents.lock().remove(&number);
        Ok(())
    }

    /// Opens the last segment, or a new one if that is full or unreadable.
    pub(super) fn open_last(&self) -> Result<OpenSegment, StoreError> {
        let last = self.extents.lock().keys().last().copied().unwrap_or(0);
        let deadline = Instant::now() + QUERY_TIMEOUT;
        let is_full = connection::read(&self.path(last), deadline, records::is_indexed);
        let number = last + u64::from(is_full != Ok(Some(false)));
        let path = self.path(number);
        let connection = connection::open_to_write(&path, &records::schema());
        let connection = connection.map_err(|error| StoreError::in_file(&path, &error))?;
        self.widen(
            number,
            Extent {
                first_ms: u64::MAX,
                last_ms: 0,
                stored_ms: 0,
            },
        );
        Ok(OpenSegment { number, connection })
    }

    fn widen(&self, number: u64, added: Extent) {
        let mut extents = self.extents.lock();
        let extent = extents.entry(number).or_insert(added);
        extent.first_ms = extent.first_ms.min(added.first_ms);
        extent.last_ms = extent.last_ms.max(added.last_ms);
        extent.stored_ms = extent.stored_ms.max(added.stored_ms);
    }

    /// Takes the records of `batches`, and appends those that no segment has.
    pub(super) fn append(
        &self,
        open: &mut OpenSegment,
        batches: &mut [Rows],
    ) -> Result<(), StoreError> {
        let path = self.path(open.number);
        let failed = |error: rusqlite::Error| StoreError::in_file(&path, &error);
        let transaction = open.connection.transaction().map_err(failed)?;
        for batch in batches {
            let times = || batch.records.iter().map(|record| record.time_ms);
            let Some((first_ms, last_ms)) = times().min().zip(times().max()) else {
                continue;
            };
            if !self.is_in_earlier(open.number, batch, last_ms)
                && batches::insert(&transaction, &batch.id).map_err(failed)?
            {
                let stored_ms = batch.records[0].stored_ms;
                self.widen(
                    open.number,
                    Extent {
                        first_ms,
                        last_ms,
                        stored_ms,
                    },
                );
                records::insert(&transaction, std::mem::take(&mut batch.records))
                    .map_err(failed)?;
            }
        }
        transaction.commit().map_err(failed)
    }

    /// Returns whether a segment before `number` has the batch, one of whose records is of `time_ms`.
    fn is_in_earlier(&self, number: u64, batch: &Rows, time_ms: u64) -> bool {
        let extents = self.extents.lock();
        let earlier = extents.range(..number);
        let earlier =
            earlier.filter(|(_, extent)| (extent.first_ms..=extent.last_ms).contains(&time_ms));
        let paths: Vec<_> = earlier.map(|(number, _)| self.path(*number)).collect();
        drop(extents);
        paths.iter().any(|path| {
            let contains = |connection: &Connection| batches::contains(connection, &batch.id);
            connection::read(path, Instant::now() + QUERY_TIMEOUT, contains) == Ok(Some(true))
        })
    }

    /// Indexes and closes a segment if it is full, or spans so long that it would outlive its
    /// retention. Otherwise returns it.
    pub(super) fn close_if_full(
        &self,
        open: OpenSegment,
        bytes_max: u64,
    ) -> Result<Option<OpenSegment>, StoreError> {
        let path = self.path(open.number);
        let failed = |error: rusqlite::Error| StoreError::in_file(&path, &error);
        let (first_ms, last_ms, count) = records::extent(&open.connection).map_err(failed)?;
        let is_long = last_ms.saturating_sub(first_ms) >= DAY_MS;
        if count < RECORDS_MAX && connection::size(&path) < bytes_max && !is_long {
            return Ok(Some(open));
        }
        records::index(&open.connection).map_err(failed)?;
        // Without a log a file opens faster. This fails while a search reads it, which is harmless.
        let _ = open
            .connection
            .execute_batch("PRAGMA journal_mode = DELETE");
        Ok(None)
    }

    pub(super) fn search(
        &self,
        query: &LogQuery,
        deadline: Instant,
    ) -> Result<LogPage, StoreError> {
        let mut segments = self.extents();
        segments
            .retain(|(_, extent)| extent.last_ms >= query.from_ms && extent.first_ms < query.to_ms);
        let stored_from_ms = query
            .log_filter
            .as_ref()
            .map_or(0, |filter| filter.stored_from_ms);
        segments.retain(|(_, extent)| extent.stored_ms >= stored_from_ms);
        segments.sort_by_key(|(_, extent)| Reverse(extent.last_ms));
        let clause = Clause::of(&condition::of_logs(query));
        let mut page = LogPage::default();
        for (number, extent) in segments {
            let is_complete = page.records.len() >= query.limit as usize
                && page
                    .records
                    .last()
                    .is_none_or(|oldest| oldest.time_ms > extent.last_ms);
            let uncounted = query.count_limit.saturating_sub(page.count);
            if is_complete && uncounted == 0 {
                break;
            }
            connection::read(&self.path(number), deadline, |connection| {
                let mut may_match = true;
                if uncounted > 0 {
                    let count = records::count(connection, &clause, uncounted)?;
                    (page.count, may_match) = (page.count + count, count > 0);
                }
                if may_match && !is_complete {
                    page.records
                        .extend(records::select(connection, &clause, query)?);
                    keep_newest(&mut page.records, query.limit);
                }
                Ok(())
            })?;
        }
        Ok(page)
    }
}

//! Validates a batch, and turns it into what stores keep.

use std::collections::BTreeMap;

use prost::Message as _;
use tidegate_proto::analytics::v1::{
    Batch, Dimension, EdgeBatch, LogRecord, Measures, Rollup, Table,
};
use tidegate_telemetry::{clock::now_ms, tasks};
use tidegate_wire::analytics::{DIMENSION_BYTES_MAX, RECORD_BYTES_MAX, measures};

use crate::{
    Retention, StoreError,
    schema::{self, HOUR_MS},
};

/// How far the clock of an edge may be ahead. Data of the future would outlive its retention.
const CLOCK_AHEAD_MAX_MS: u64 = HOUR_MS;
/// Limit of every number in a batch, so that a store's sums of them cannot overflow.
const NUMBER_MAX: u64 = 1 << 48;
/// Maximum length of the path, the endpoint and the error message of a record.
const TEXT_BYTES_MAX: usize = 2048;
/// Maximum number of rollups, of records, and of reported intervals in a batch.
const ITEMS_MAX: usize = 200_000;

/// Identifies a batch. The edge is part of it, so that no edge can suppress those of another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct BatchId {
    pub edge: String,
    pub process_id: u64,
    pub sequence: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct RowKey {
    pub table: Table,
    pub time_ms: u64,
    pub environment: String,
    pub api_id: String,
    /// The values of [`schema::dimensions`].
    pub values: Vec<String>,
    pub status: u32,
}

/// The content of a batch, without what is older than its retention.
#[derive(Debug)]
pub(crate) struct Rows {
    pub id: BatchId,
    /// The region of the edge.
    pub region: String,
    pub rollups: BTreeMap<RowKey, Measures>,
    pub records: Vec<LogRecord>,
}

impl Rows {
    /// Converts a batch on the blocking pool, because the largest take long enough to delay Raft.
    pub(crate) async fn off_thread(
        batch: EdgeBatch,
        retention: Retention,
    ) -> Result<Self, StoreError> {
        let rows = tasks::blocking(move || Self::of(batch, &retention, now_ms())).await;
        rows.map_err(|panic| StoreError::unavailable(&panic))?
    }

    fn of(source: EdgeBatch, retention: &Retention, now_ms: u64) -> Result<Self, StoreError> {
        let batch = source.batch.unwrap_or_default();
        let intervals = batch.reported_intervals.len();
        if batch.rollups.len().max(batch.records.len()).max(intervals) > ITEMS_MAX {
            let message = format!("a list of the batch has more than {ITEMS_MAX} items");
            return Err(StoreError::InvalidBatch(message));
        }
        let id = BatchId {
            edge: source.edge,
            process_id: batch.process_id,
            sequence: batch.sequence,
        };
        let mut records = records(&batch, &id, &source.environment, now_ms);
        let mut rollups = split(&batch, &id.edge, &source.environment);
        let times = rollups.keys().map(|key| key.time_ms);
        let mut times = times.chain(records.iter().map(|record| record.time_ms));
        if times.any(|time_ms| time_ms > now_ms + CLOCK_AHEAD_MAX_MS) {
            let message = "the clock of the edge is more than an hour ahead of the node's";
            return Err(StoreError::InvalidBatch(message.to_owned()));
        }
        rollups.retain(|key, _| key.time_ms >= retention.rollups_start_ms(now_ms));
        records.retain(|record| record.time_ms >= retention.logs_start_ms(now_ms));
        Ok(Self {
            id,
            region: shorten(&batch.region).to_owned(),
            rollups,
            records,
        })
    }
}

/// Splits the rollups of a batch into tables, and adds its reports and losses.
fn split(batch: &Batch, edge: &str, environment: &str) -> BTreeMap<RowKey, Measures> {
    let mut rows = BTreeMap::<_, Measures>::new();
    let mut add = |table, rollup: &Rollup| {
        let values = schema::dimensions(table).iter();
        let key = RowKey {
            table,
            time_ms: rollup.time_ms - rollup.time_ms % schema::resolution_ms(table),
            environment: environment.to_owned(),
            api_id: shorten(&rollup.api_id).to_owned(),
            values: values
                .map(|dimension| shorten(value(rollup, *dimension, edge)).to_owned())
                .collect(),
            status: rollup.status,
        };
        let (Some(added), total) = (&rollup.measures, rows.entry(key).or_default()) else {
            return;
        };
        measures::add_sums(total, measures::sums(added).map(|sum| sum.min(NUMBER_MAX)));
        // A stream that fails was counted as a request before it had an error key.
        if table == Table::Error {
            total.requests = total.requests.max(total.errors);
        }
        for (bin, count) in measures::bins(added) {
            measures::add_to_bin(total, bin, count.min(NUMBER_MAX));
        }
    };
    for rollup in &batch.rollups {
        for table in tables(rollup) {
            add(table, rollup);
        }
    }
    let count = |time_ms, name: &str, requests| Rollup {
        time_ms,
        error_key: name.to_owned(),
        measures: Some(Measures {
            requests,
            ..Measures::default()
        }),
        ..Rollup::default()
    };
    for &time_ms in &batch.reported_intervals {
        add(Table::Report, &count(time_ms, "", 1));
    }
    let losses = batch.losses.unwrap_or_default();
    let losses = [
        ("requests", losses.requests),
        ("sampled_records", losses.sampled_records),
        ("records", losses.records),
        ("contents", losses.contents),
    ];
    for (name, lost) in losses.into_iter().filter(|(_, lost)| *lost > 0) {
        add(Table::Loss, &count(batch.time_ms, name, lost));
    }
    rows
}

/// Returns the tables that count a rollup. Those of paths, errors, splits, models and tools have only what has one.
fn tables(rollup: &Rollup) -> impl Iterator<Item = Table> {
    let is_traffic = rollup.endpoint.is_empty();
    [
        (Table::Api, is_traffic),
        (Table::Edge, is_traffic),
        (Table::Consumer, is_traffic),
        (Table::Path, is_traffic && !rollup.mapped_path.is_empty()),
        (Table::Error, is_traffic && !rollup.error_key.is_empty()),
        (
            Table::Split,
            is_traffic && !rollup.endpoint_group.is_empty(),
        ),
        (Table::Model, is_traffic && !rollup.model.is_empty()),
        (Table::Tool, is_traffic && !rollup.tool.is_empty()),
        (Table::Health, !is_traffic),
    ]
    .into_iter()
    .filter_map(|(table, applies)| applies.then_some(table))
}

fn value<'a>(rollup: &'a Rollup, dimension: Dimension, edge: &'a str) -> &'a str {
    match dimension {
        Dimension::Application => &rollup.application_id,
        Dimension::Plan => &rollup.plan_id,
        Dimension::Entrypoint => &rollup.entrypoint,
        Dimension::MappedPath => &rollup.mapped_path,
        Dimension::ErrorKey => &rollup.error_key,
        Dimension::Endpoint => &rollup.endpoint,
        Dimension::EndpointGroup => &rollup.endpoint_group,
        Dimension::Model => &rollup.model,
        Dimension::Tool => &rollup.tool,
        _ => edge,
    }
}

/// Decodes the records of a batch. One that is malformed or too large is left out, so that the
/// counts are kept.
fn records(batch: &Batch, id: &BatchId, environment: &str, now_ms: u64) -> Vec<LogRecord> {
    let decode = |(index, bytes): (usize, &bytes::Bytes)| {
        let bytes = Some(bytes).filter(|bytes| bytes.len() <= RECORD_BYTES_MAX)?;
        let mut record = LogRecord::decode(bytes.as_ref()).ok()?;
        for text in [
            &mut record.request_id,
            &mut record.transaction_id,
            &mut record.api_id,
            &mut record.entrypoint,
            &mut record.plan_id,
            &mut record.application_id,
            &mut record.method,
            &mut record.mapped_path,
            &mut record.error_key,
            &mut record.remote_address,
            &mut record.trace_id,
        ] {
            text.truncate(shorten(text).len());
        }
        let (path, message) = (&mut record.path, &mut record.error_message);
        for text in [path, message, &mut record.endpoint] {
            text.truncate(text.floor_char_boundary(TEXT_BYTES_MAX));
        }
        Some(LogRecord {
            id: format!("{:016x}-{:x}-{index:05x}", id.process_id, id.sequence),
            environment: environment.to_owned(),
            edge: id.edge.clone(),
            region: shorten(&batch.region).to_owned(),
            stored_ms: now_ms,
            latency_us: record.latency_us.min(NUMBER_MAX),
            ..record
        })
    };
    batch
        .records
        .iter()
        .enumerate()
        .filter_map(decode)
        .collect()
}

fn shorten(text: &str) -> &str {
    &text[..text.floor_char_boundary(DIMENSION_BYTES_MAX)]
}

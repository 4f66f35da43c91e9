//! The table of log records in a segment. What can be filtered by has a column, and the rest of a
//! record is in the column `rest`, encoded.

use std::{mem::take, sync::LazyLock};

use prost::Message as _;
use rusqlite::{Connection, Row, params_from_iter, types::Type};
use tidegate_proto::analytics::v1::{LogQuery, LogRecord};

use super::sql::{self, Clause};

type TextField = fn(&mut LogRecord) -> &mut String;

const NUMBERS: [&str; 6] = [
    "time_ms",
    "stored_ms",
    "latency_us",
    "type",
    "status",
    "failed",
];
const TEXTS: [(&str, TextField); 14] = [
    ("id", |record| &mut record.id),
    ("environment", |record| &mut record.environment),
    ("api_id", |record| &mut record.api_id),
    ("application_id", |record| &mut record.application_id),
    ("plan_id", |record| &mut record.plan_id),
    ("method", |record| &mut record.method),
    ("path", |record| &mut record.path),
    ("request_id", |record| &mut record.request_id),
    ("transaction_id", |record| &mut record.transaction_id),
    ("entrypoint", |record| &mut record.entrypoint),
    ("edge", |record| &mut record.edge),
    ("mapped_path", |record| &mut record.mapped_path),
    ("error_key", |record| &mut record.error_key),
    ("endpoint", |record| &mut record.endpoint),
];

/// The indexes of a full segment. With the status and the method in them, common combinations of
/// filters read no record that does not match.
const INDEXES: [&[&str]; 13] = [
    &["api_id", "status", "method"],
    &["application_id", "status", "method"],
    &["plan_id", "status", "method"],
    &["status", "method"],
    &["method", "status"],
    &["path"],
    &["request_id"],
    &["transaction_id"],
    &["type"],
    &["failed"],
    &["latency_us"],
    &["region", "status"],
    &["trace_id"],
];

static COLUMNS: LazyLock<String> = LazyLock::new(|| {
    let texts = TEXTS.map(|(name, _)| name);
    format!("{}, {}, rest", NUMBERS.join(", "), texts.join(", "))
});

/// The region and the trace ID are also in `rest`, from which they are read.
pub(super) fn schema() -> String {
    let columns = &*COLUMNS;
    format!(
        "CREATE TABLE records ({columns}, region, trace_id); CREATE INDEX by_time_ms ON records (time_ms)"
    )
}

/// Returns the statements that build the missing indexes, and the statistics by which SQLite chooses among them.
pub(super) fn indexes() -> String {
    let indexes = INDEXES.map(|columns| {
        let name = columns[0];
        let columns = columns.join(", ");
        format!("CREATE INDEX IF NOT EXISTS by_{name} ON records ({columns});")
    });
    format!("{} ANALYZE records", indexes.concat())
}

pub(super) fn index(connection: &Connection) -> rusqlite::Result<()> {
    connection.execute_batch(&format!("BEGIN; {}; COMMIT", indexes()))
}

pub(super) fn is_indexed(connection: &Connection) -> rusqlite::Result<bool> {
    connection.table_exists(None, "sqlite_stat1")
}

/// Returns the times of the oldest and the newest record, and the number of records.
pub(super) fn extent(connection: &Connection) -> rusqlite::Result<(u64, u64, u64)> {
    let select = "SELECT (SELECT min(time_ms) FROM records), (SELECT max(time_ms) FROM records),
        (SELECT max(rowid) FROM records)";
    connection.query_row(select, [], |row| {
        let number = |index| {
            Ok::<_, rusqlite::Error>(row.get::<_, Option<i64>>(index)?.map(i64::unsigned_abs))
        };
        Ok((
            number(0)?.unwrap_or(u64::MAX),
            number(1)?.unwrap_or(0),
            number(2)?.unwrap_or(0),
        ))
    })
}

pub(super) fn insert(connection: &Connection, records: Vec<LogRecord>) -> rusqlite::Result<()> {
    let values = sql::placeholders(NUMBERS.len() + TEXTS.len() + 3);
    let mut insert =
        connection.prepare_cached(&format!("INSERT INTO records VALUES ({values})"))?;
    for mut record in records {
        let numbers = [
            take(&mut record.time_ms),
            take(&mut record.stored_ms),
            take(&mut record.latency_us),
            record.r#type.unsigned_abs().into(),
            record.status.into(),
            record.failed.into(),
        ];
        let texts = TEXTS.map(|(_, field)| take(field(&mut record)).into());
        let copies = [record.region.clone().into(), record.trace_id.clone().into()];
        let values = numbers.map(sql::number).into_iter().chain(texts);
        insert.execute(params_from_iter(
            values.chain([record.encode_to_vec().into()]).chain(copies),
        ))?;
    }
    Ok(())
}

/// Returns the newest matching records.
pub(super) fn select(
    connection: &Connection,
    clause: &Clause,
    query: &LogQuery,
) -> rusqlite::Result<Vec<LogRecord>> {
    // Only the keys are sorted, and not the logged content.
    let mut select = connection.prepare(&format!(
        "SELECT {} FROM records WHERE rowid IN
         (SELECT rowid FROM records WHERE {} ORDER BY time_ms DESC, id DESC LIMIT {})",
        *COLUMNS, clause.text, query.limit
    ))?;
    let parameters = params_from_iter(&clause.parameters);
    let records = select.query_map(parameters, |row| decode(row, query.with_details))?;
    records.collect()
}

/// Counts the matching records, up to `limit`.
pub(super) fn count(connection: &Connection, clause: &Clause, limit: u32) -> rusqlite::Result<u32> {
    let matches = format!("SELECT 1 FROM records WHERE {} LIMIT {limit}", clause.text);
    let (select, parameters) = (
        format!("SELECT count(*) FROM ({matches})"),
        &clause.parameters,
    );
    connection.query_row(&select, params_from_iter(parameters), |row| row.get(0))
}

fn decode(row: &Row<'_>, with_details: bool) -> rusqlite::Result<LogRecord> {
    let last = NUMBERS.len() + TEXTS.len();
    let mut record = LogRecord::decode(row.get_ref(last)?.as_blob()?).map_err(|error| {
        rusqlite::Error::FromSqlConversionFailure(last, Type::Blob, error.into())
    })?;
    let number = |index| row.get::<_, i64>(index).map(i64::unsigned_abs);
    (record.time_ms, record.stored_ms, record.latency_us) = (number(0)?, number(1)?, number(2)?);
    for (index, (_, field)) in TEXTS.iter().enumerate() {
        *field(&mut record) = row.get(NUMBERS.len() + index)?;
    }
    if !with_details {
        (record.attributes, record.content) = Default::default();
    }
    Ok(record)
}

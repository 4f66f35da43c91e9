//! Adds batches to a file of rollups.

use std::{collections::BTreeMap, path::Path, sync::LazyLock};

use rusqlite::Connection;
use tidegate_analytics::measures::{self, SUM_NAMES};
use tidegate_proto::analytics::v1::{Measures, Table};

use super::{batches, connection, histogram, rollup_files::RollupFile, sql};
use crate::{
    rows::{RowKey, Rows},
    schema::{self, DAY_MS, TABLES},
};

/// The statement that adds a row to each table.
static UPSERTS: LazyLock<BTreeMap<Table, String>> = LazyLock::new(|| {
    // An overflow would turn a column into a float.
    let sums = SUM_NAMES.map(|sum| format!("{sum} = min({sum} + excluded.{sum}, {})", 1_i64 << 61));
    let upsert = |table| {
        let count = key_columns(table).len() + SUM_NAMES.len() + 1;
        format!(
            "INSERT INTO {} VALUES ({}) ON CONFLICT DO UPDATE SET {},
             histogram = add_histograms(histogram, excluded.histogram)",
            schema::name(table),
            sql::placeholders(count),
            sums.join(", ")
        )
    };
    TABLES.map(|table| (table, upsert(table))).into()
});

/// Time is before the dimensions, so that the rows that are being written share their pages.
fn key_columns(table: Table) -> Vec<&'static str> {
    let dimensions = schema::dimensions(table).iter();
    let columns = ["period_ms", "time_ms", "environment", "api_id"].into_iter();
    let columns = columns.chain(dimensions.map(|one| schema::column(*one)));
    columns.chain(["status"]).collect()
}

pub(super) fn open(path: &Path) -> rusqlite::Result<Connection> {
    let tables = TABLES.map(|table| {
        let (name, key) = (schema::name(table), key_columns(table).join(", "));
        let sums = SUM_NAMES.join(", ");
        format!("CREATE TABLE {name} ({key}, {sums}, histogram, PRIMARY KEY ({key})) WITHOUT ROWID")
    });
    let connection = connection::open_to_write(path, &tables.join("; "))?;
    histogram::register(&connection)?;
    Ok(connection)
}

/// Adds what `file` lacks of `batches`, in one transaction.
pub(super) fn write(
    connection: &mut Connection,
    file: RollupFile,
    batches: &[Rows],
) -> rusqlite::Result<()> {
    let transaction = connection.transaction()?;
    let day = file.day_ms..file.day_ms + DAY_MS;
    let mut sums = BTreeMap::<_, (&RowKey, Measures)>::new();
    for batch in batches {
        if !batches::insert(&transaction, &batch.id)? {
            continue;
        }
        let rows = batch.rollups.iter();
        for (row, added) in rows.filter(|(row, _)| day.contains(&row.time_ms)) {
            let resolution_ms = schema::resolution_ms(row.table);
            for period_ms in file.periods_ms().filter(|period| *period >= resolution_ms) {
                let time_ms = row.time_ms - row.time_ms % period_ms;
                let dimensions = (&row.environment, &row.api_id, &row.values, row.status);
                let sum = sums.entry((row.table, period_ms, time_ms, dimensions));
                measures::add(&mut sum.or_insert((row, Measures::default())).1, added);
            }
        }
    }
    for (table, statement) in &*UPSERTS {
        let mut upsert = transaction.prepare_cached(statement)?;
        let rows = sums.iter().filter(|(key, _)| key.0 == *table);
        for ((_, period_ms, time_ms, _), (row, total)) in rows {
            let times = [*period_ms, *time_ms].map(sql::number);
            let (numbers, blob) = (
                measures::sums(total).map(sql::number),
                histogram::encode(total),
            );
            let mut values: Vec<&dyn rusqlite::ToSql> =
                vec![&times[0], &times[1], &row.environment, &row.api_id];
            values.extend(row.values.iter().map(|value| value as &dyn rusqlite::ToSql));
            values.push(&row.status);
            values.extend(numbers.iter().map(|value| value as &dyn rusqlite::ToSql));
            values.push(&blob);
            upsert.execute(values.as_slice())?;
        }
    }
    transaction.commit()
}

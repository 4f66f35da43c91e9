//! Adds batches to a file of rollups.

use std::{collections::BTreeMap, path::Path};

use rusqlite::{Connection, ToSql};
use tidegate_proto::analytics::v1::Measures;
use tidegate_wire::analytics::measures;

use super::{
    batches, connection, histogram,
    rollup_files::RollupFile,
    rollup_tables::{Columns, RollupTable},
    sql,
};
use crate::{
    rows::Rows,
    schema::{self, DAY_MS},
};

/// Returns the statement that adds a row to `table`.
fn upsert(table: RollupTable) -> String {
    // An overflow would turn a column into a float.
    let sums: Vec<_> = table
        .sums()
        .iter()
        .map(|sum| format!("{sum} = min({sum} + excluded.{sum}, {})", 1_i64 << 61))
        .collect();
    format!(
        "INSERT INTO {} VALUES ({}) ON CONFLICT DO UPDATE SET {},
         histogram = add_histograms(histogram, excluded.histogram)",
        table.name(),
        sql::placeholders(table.key_columns().len() + sums.len() + 1),
        sums.join(", ")
    )
}

pub(super) fn create(table: RollupTable) -> String {
    let name = table.name();
    let key = table.key_columns().join(", ");
    let sums = table.sums().join(", ");
    format!(
        "CREATE TABLE IF NOT EXISTS {name} ({key}, {sums}, histogram, PRIMARY KEY ({key})) WITHOUT ROWID"
    )
}

pub(super) fn open(path: &Path, file: RollupFile) -> rusqlite::Result<Connection> {
    let tables: Vec<_> = RollupTable::all(file).map(create).collect();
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
    let mut tables = BTreeMap::<_, BTreeMap<_, Measures>>::new();
    for batch in batches {
        if !batches::insert(&transaction, &batch.id)? {
            continue;
        }
        let rows = batch.rollups.iter();
        for (row, added) in rows.filter(|(row, _)| day.contains(&row.time_ms)) {
            let resolution_ms = schema::resolution_ms(row.table);
            let targets = Columns::of(added).flat_map(|columns| {
                RollupTable::of(row.table, file).map(move |table| table.with(columns))
            });
            for table in targets {
                let sums = tables.entry(table).or_default();
                let status = table.has_status.then_some(row.status);
                for period_ms in file.periods_ms().filter(|period| *period >= resolution_ms) {
                    let times = [period_ms, row.time_ms - row.time_ms % period_ms];
                    let key = (
                        times,
                        &row.environment,
                        &row.api_id,
                        &row.values,
                        status,
                        &batch.region,
                    );
                    measures::add(sums.entry(key).or_default(), added);
                }
            }
        }
    }
    for (table, sums) in tables {
        if table.is_lazy() {
            transaction.execute_batch(&create(table))?;
        }
        let mut upsert = transaction.prepare_cached(&upsert(table))?;
        for ((times, environment, api_id, dimensions, status, region), total) in sums {
            let (times, blob) = (times.map(sql::number), histogram::encode(&total));
            let numbers = measures::sums(&total).map(sql::number);
            let mut values: Vec<&dyn ToSql> = vec![&times[0], &times[1], environment, api_id];
            values.extend(dimensions.iter().map(|value| value as &dyn ToSql));
            values.extend(status.iter().map(|value| value as &dyn ToSql));
            values.push(region);
            values.extend(
                numbers[table.positions()]
                    .iter()
                    .map(|value| value as &dyn ToSql),
            );
            values.push(&blob);
            upsert.execute(values.as_slice())?;
        }
    }
    transaction.commit()
}

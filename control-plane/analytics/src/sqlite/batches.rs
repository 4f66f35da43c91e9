//! The batches that a file has stored, as runs of sequence numbers per edge process.

use rusqlite::{Connection, OptionalExtension as _};

use crate::rows::BatchId;

pub(super) const SCHEMA: &str = "CREATE TABLE batches (
    edge TEXT, process_id INTEGER, first INTEGER, last INTEGER,
    PRIMARY KEY (edge, process_id, first)) WITHOUT ROWID";

pub(super) fn contains(connection: &Connection, id: &BatchId) -> rusqlite::Result<bool> {
    let run = run_before(connection, id)?;
    Ok(run.is_some_and(|(_, last)| last >= id.sequence.cast_signed()))
}

/// Notes a batch, and returns whether it is new.
pub(super) fn insert(connection: &Connection, id: &BatchId) -> rusqlite::Result<bool> {
    let sequence = id.sequence.cast_signed();
    let first = match run_before(connection, id)? {
        Some((_, last)) if last >= sequence => return Ok(false),
        Some((first, last)) if last + 1 == sequence => first,
        _ => sequence,
    };
    let mut insert = connection.prepare_cached("REPLACE INTO batches VALUES (?, ?, ?, ?)")?;
    insert.execute((&id.edge, id.process_id.cast_signed(), first, sequence))?;
    Ok(true)
}

/// Returns the last run that does not start after the batch.
fn run_before(connection: &Connection, id: &BatchId) -> rusqlite::Result<Option<(i64, i64)>> {
    let mut select = connection.prepare_cached(
        "SELECT first, last FROM batches WHERE edge = ? AND process_id = ? AND first <= ?
         ORDER BY first DESC LIMIT 1",
    )?;
    let key = (
        &id.edge,
        id.process_id.cast_signed(),
        id.sequence.cast_signed(),
    );
    select.query_row(key, |row| row.try_into()).optional()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_batch_is_new_once_in_any_order() {
        let connection = Connection::open_in_memory().unwrap();
        connection.execute_batch(SCHEMA).unwrap();
        let is_new = |sequence| {
            let id = BatchId {
                edge: "edge".to_owned(),
                process_id: u64::MAX,
                sequence,
            };
            insert(&connection, &id).unwrap()
        };
        assert_eq!([1, 2, 5, 6, 4, 3].map(is_new), [true; 6]);
        assert_eq!([1, 2, 3, 4, 5, 6].map(is_new), [false; 6]);
        let runs = connection.query_row("SELECT count(*) FROM batches", [], |row| row.get(0));
        assert_eq!(runs, Ok(3));
    }
}

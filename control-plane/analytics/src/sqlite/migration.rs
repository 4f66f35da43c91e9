//! Brings the files of format 1 to the current format, before the store uses them.
//!
//! Format 1 lacks regions, trace IDs, the outcomes besides errors, and the states of messages. Each file changes in one
//! transaction together with its `user_version`, so the next start continues after a crash.

use std::{io, path::Path};

use rusqlite::Connection;
use tidegate_wire::analytics::measures::SUM_NAMES;

use super::{
    connection::{self, FORMAT},
    records,
    rollup_files::{self, RollupFile},
    rollup_tables::RollupTable,
    rollup_writes, segments,
};

const OLD_FORMAT: i64 = 1;
/// The number of sums in its rollups.
const OLD_SUMS: usize = 10;

#[derive(Debug, Clone, Copy)]
enum Content {
    Logs,
    Rollups(RollupFile),
}

/// Migrates the files of `folder`. One that fails stays as it is until the next start, and queries that read it name it.
pub(super) fn run(folder: &Path) -> io::Result<()> {
    let logs = segments::numbers(folder)?
        .into_iter()
        .map(|number| (segments::path(folder, number), Content::Logs));
    let rollups = rollup_files::days(folder)?
        .into_iter()
        .flat_map(RollupFile::of_day)
        .map(|file| (file.path(folder), Content::Rollups(file)));
    for (path, content) in logs.chain(rollups).filter(|(path, _)| path.exists()) {
        let migrated = connection::open_existing(&path)
            .and_then(|mut connection| migrate(&mut connection, content));
        let path = path.display();
        match migrated {
            Ok(true) => tracing::info!(%path, "migrated a file of analytics"),
            Ok(false) => {}
            Err(error) => tracing::error!(%path, %error, "cannot migrate a file of analytics"),
        }
    }
    Ok(())
}

/// Returns whether the file had the old format.
fn migrate(connection: &mut Connection, content: Content) -> rusqlite::Result<bool> {
    let transaction = connection.transaction()?;
    if connection::format(&transaction)? != OLD_FORMAT {
        return Ok(false);
    }
    match content {
        Content::Logs => {
            transaction.execute_batch(
                "ALTER TABLE records ADD COLUMN region DEFAULT '';
                 ALTER TABLE records ADD COLUMN trace_id DEFAULT ''",
            )?;
            if records::is_indexed(&transaction)? {
                transaction.execute_batch(&records::indexes())?;
            }
        }
        Content::Rollups(file) => {
            for table in RollupTable::all(file) {
                transaction.execute_batch(&copy(table))?;
            }
        }
    }
    transaction.pragma_update(None, "user_version", FORMAT)?;
    transaction.commit()?;
    Ok(true)
}

/// Returns the statements that copy a table, whose primary key cannot be altered. Its rows get no region.
fn copy(table: RollupTable) -> String {
    let name = table.name();
    let create = rollup_writes::create(table);
    let key = old_key(table);
    let sums = SUM_NAMES[..OLD_SUMS].join(", ");
    let zeros = "0, ".repeat(table.sums().len() - OLD_SUMS);
    format!(
        "ALTER TABLE {name} RENAME TO old; {create};
         INSERT INTO {name} SELECT {key}, '', {sums}, {zeros}histogram FROM old; DROP TABLE old"
    )
}

fn old_key(table: RollupTable) -> String {
    let mut columns = table.key_columns();
    columns.retain(|column| *column != "region");
    columns.join(", ")
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeSet, fs, path::PathBuf, sync::Arc};

    use parking_lot::Mutex;
    use rusqlite::types::Value;
    use tidegate_proto::analytics::v1::LogRecord;

    use super::*;

    const ROLLUPS: RollupFile = RollupFile {
        day_ms: 0,
        is_fine: false,
    };
    const ROWS: u32 = 300;

    /// The names and contents of the files that a killed process leaves.
    type Image = Vec<(PathBuf, Vec<u8>)>;

    fn create_old(connection: &Connection, content: Content) {
        match content {
            Content::Logs => {
                connection.execute_batch(&records::schema()).unwrap();
                let record = |time_ms: u32| LogRecord {
                    time_ms: time_ms.into(),
                    ..LogRecord::default()
                };
                records::insert(connection, (0..ROWS).map(record).collect()).unwrap();
                records::index(connection).unwrap();
                let remove = "DROP INDEX by_region; DROP INDEX by_trace_id;
                    ALTER TABLE records DROP COLUMN region; ALTER TABLE records DROP COLUMN trace_id";
                connection.execute_batch(remove).unwrap();
            }
            Content::Rollups(file) => {
                for table in RollupTable::all(file) {
                    let name = table.name();
                    let key = old_key(table);
                    let columns = format!("{key}, {}, histogram", SUM_NAMES[..OLD_SUMS].join(", "));
                    let values = vec!["n"; columns.split(',').count()].join(", ");
                    let statements = format!(
                        "CREATE TABLE {name} ({columns}, PRIMARY KEY ({key})) WITHOUT ROWID;
                         WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT {ROWS})
                         INSERT INTO {name} SELECT {values} FROM numbers"
                    );
                    connection.execute_batch(&statements).unwrap();
                }
            }
        }
        connection
            .pragma_update(None, "user_version", OLD_FORMAT)
            .unwrap();
    }

    fn image(folder: &Path) -> Image {
        let paths = fs::read_dir(folder).unwrap();
        let paths = paths.map(|entry| entry.unwrap().path());
        paths
            .filter(|path| !path.to_string_lossy().ends_with("-shm"))
            .map(|path| (path.file_name().unwrap().into(), fs::read(&path).unwrap()))
            .collect()
    }

    /// Returns the format, the schema and all rows of a file.
    fn dump(path: &Path) -> Vec<Vec<Value>> {
        let connection = Connection::open(path).unwrap();
        let select = |query: &str| -> Vec<Vec<Value>> {
            let mut statement = connection.prepare(query).unwrap();
            let columns = 0..statement.column_count();
            let rows = statement.query_map([], |row| {
                columns.clone().map(|index| row.get(index)).collect()
            });
            rows.unwrap().map(Result::unwrap).collect()
        };
        let mut rows = select("PRAGMA user_version");
        rows.extend(select("PRAGMA integrity_check"));
        rows.extend(select("SELECT sql FROM sqlite_schema ORDER BY name"));
        for table in select("SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name") {
            if let [Value::Text(name)] = &table[..] {
                rows.extend(select(&format!("SELECT * FROM {name}")));
            }
        }
        rows
    }

    #[test]
    fn the_next_start_completes_a_migration_after_a_crash_at_any_step() {
        // A full segment has no write-ahead log.
        for (content, journal) in [
            (Content::Logs, "DELETE"),
            (Content::Logs, "WAL"),
            (Content::Rollups(ROLLUPS), "WAL"),
        ] {
            let path = |folder: &Path| match content {
                Content::Logs => segments::path(folder, 1),
                Content::Rollups(file) => file.path(folder),
            };
            let folder = tempfile::tempdir().unwrap();
            let mut connection = Connection::open(path(folder.path())).unwrap();
            connection
                .execute_batch("PRAGMA synchronous = OFF")
                .unwrap();
            create_old(&connection, content);
            // The small cache makes SQLite write before the commit, as it does with a large file.
            let pragmas = format!("PRAGMA journal_mode = {journal}; PRAGMA cache_size = 2");
            connection.execute_batch(&pragmas).unwrap();
            let images = Arc::new(Mutex::new(BTreeSet::new()));
            let seen = Arc::clone(&images);
            let source = folder.path().to_owned();
            let take_image = move || {
                seen.lock().insert(image(&source));
                false
            };
            connection.progress_handler(500, Some(take_image)).unwrap();
            assert!(migrate(&mut connection, content).unwrap());
            images.lock().insert(image(folder.path()));
            drop(connection);
            let expected = dump(&path(folder.path()));
            assert_eq!(expected[..2], [[FORMAT.into()], [Value::Text("ok".into())]]);
            assert!(expected.len() > ROWS as usize && images.lock().len() > 2);

            for image in images.lock().iter() {
                let crashed = tempfile::tempdir().unwrap();
                for (name, bytes) in image {
                    fs::write(crashed.path().join(name), bytes).unwrap();
                }
                run(crashed.path()).unwrap();
                assert!(dump(&path(crashed.path())) == expected, "{content:?}");
            }
        }
    }
}

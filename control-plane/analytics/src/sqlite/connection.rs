//! Opens and removes files.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use rusqlite::{Connection, ErrorCode, OpenFlags};

use super::batches;
use crate::StoreError;

/// The `user_version` of a file that has its tables.
pub(super) const FORMAT: i64 = 2;
const BUSY_TIMEOUT: Duration = Duration::from_secs(2);
/// Steps of a statement between checks of its deadline.
const STEPS_PER_CHECK: i32 = 10_000;
/// What SQLite appends to the name of a file for its log and shared memory.
const SUFFIXES: [&str; 3] = ["", "-wal", "-shm"];

/// Opens a file for the writer, and creates it with `schema` if it is new.
pub(super) fn open_to_write(path: &Path, schema: &str) -> rusqlite::Result<Connection> {
    let connection = Connection::open(path)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    connection.set_prepared_statement_cache_capacity(32);
    connection.execute_batch(
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA cache_size = -16384;
         PRAGMA journal_size_limit = 4194304; PRAGMA temp_store = MEMORY",
    )?;
    if !has_tables(&connection)? {
        let batches = batches::SCHEMA;
        connection.execute_batch(&format!(
            "BEGIN; {schema}; {batches}; PRAGMA user_version = {FORMAT}; COMMIT"
        ))?;
    }
    Ok(connection)
}

pub(super) fn open_existing(path: &Path) -> rusqlite::Result<Connection> {
    // A read-only connection would leave SQLite's log and shared memory behind.
    let flags = OpenFlags::SQLITE_OPEN_READ_WRITE | OpenFlags::SQLITE_OPEN_NO_MUTEX;
    let connection = Connection::open_with_flags(path, flags)?;
    connection.busy_timeout(BUSY_TIMEOUT)?;
    Ok(connection)
}

/// Returns 0 for a file that has no tables yet.
pub(super) fn format(connection: &Connection) -> rusqlite::Result<i64> {
    connection.pragma_query_value(None, "user_version", |row| row.get(0))
}

/// Fails for a file of another format.
fn has_tables(connection: &Connection) -> rusqlite::Result<bool> {
    let reason = match format(connection)? {
        0 => return Ok(false),
        FORMAT => return Ok(true),
        ..FORMAT => "its migration has failed; the node logs why, and tries again when it restarts"
            .to_owned(),
        newer => format!("its format {newer} is of a newer release"),
    };
    let error = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_ERROR);
    Err(rusqlite::Error::SqliteFailure(error, Some(reason)))
}

/// Runs `work` on a file until `deadline`. Returns `None` if the file is deleted or has no tables
/// yet.
pub(super) fn read<T>(
    path: &Path,
    deadline: Instant,
    work: impl FnOnce(&Connection) -> rusqlite::Result<T>,
) -> Result<Option<T>, StoreError> {
    if Instant::now() > deadline {
        return Err(StoreError::TooExpensive);
    }
    let run = || {
        let mut connection = open_existing(path)?;
        connection.progress_handler(STEPS_PER_CHECK, Some(move || Instant::now() > deadline))?;
        connection.execute_batch("PRAGMA temp_store = MEMORY; BEGIN")?;
        has_tables(&connection)?
            .then(|| work(&connection))
            .transpose()
    };
    run().or_else(|error| match error.sqlite_error_code() {
        Some(ErrorCode::OperationInterrupted) => Err(StoreError::TooExpensive),
        _ if path.try_exists().is_ok_and(|exists| !exists) => Ok(None),
        _ => Err(StoreError::in_file(path, &error)),
    })
}

/// Returns the size of a file and its log; 0 if it does not exist.
pub(super) fn size(path: &Path) -> u64 {
    let sizes = parts(path).filter_map(|part| Some(fs::metadata(part).ok()?.len()));
    sizes.sum()
}

/// Removes a file and its log, if they exist.
pub(super) fn remove(path: &Path) -> Result<(), StoreError> {
    parts(path).try_for_each(|part| match fs::remove_file(&part) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(StoreError::in_file(&part, &error))
        }
        _ => Ok(()),
    })
}

fn parts(path: &Path) -> impl Iterator<Item = PathBuf> {
    SUFFIXES.into_iter().map(move |suffix| {
        let mut name = path.as_os_str().to_owned();
        name.push(suffix);
        name.into()
    })
}

/// Returns what is between `prefix` and `.sqlite` in the names of a folder's files.
pub(super) fn list(folder: &Path, prefix: &str) -> io::Result<Vec<String>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder)? {
        let name = entry?.file_name().into_string().unwrap_or_default();
        let name = name.strip_prefix(prefix).unwrap_or_default();
        found.extend(name.strip_suffix(".sqlite").map(str::to_owned));
    }
    Ok(found)
}

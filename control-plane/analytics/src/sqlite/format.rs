//! The versions of the files' format.

use rusqlite::Connection;
use tidegate_wire::analytics::measures::SUM_NAMES;

/// The `user_version` of a file. A file is created in the first, and upgraded when it is next written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    V1 = 1,
    /// Adds regions, trace IDs, the outcomes besides errors, and the states of messages.
    V2 = 2,
}

impl Format {
    /// Returns the format of a file; `None` if it has no tables yet.
    pub(super) fn of(connection: &Connection) -> rusqlite::Result<Option<Self>> {
        match connection.pragma_query_value(None, "user_version", |row| row.get::<_, i64>(0))? {
            0 => Ok(None),
            1 => Ok(Some(Self::V1)),
            2 => Ok(Some(Self::V2)),
            newer => Err(rusqlite::Error::SqliteFailure(
                rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_ERROR),
                Some(format!("its format {newer} is of a newer release")),
            )),
        }
    }

    /// Runs the statements of `upgrade` on a file of the first format.
    pub(super) fn upgrade(
        connection: &Connection,
        upgrade: impl FnOnce() -> String,
    ) -> rusqlite::Result<()> {
        if Self::of(connection)? == Some(Self::V2) {
            return Ok(());
        }
        connection.execute_batch(&format!(
            "BEGIN; {}; PRAGMA user_version = {}; COMMIT",
            upgrade(),
            Self::V2 as i64
        ))
    }

    /// Returns the sums that every table of rollups has.
    pub(super) fn sums(self) -> &'static [&'static str] {
        match self {
            Self::V1 => &SUM_NAMES[..10],
            Self::V2 => &SUM_NAMES[..18],
        }
    }
}

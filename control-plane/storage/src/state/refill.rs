//! Replacing all tables from a source other than a Raft snapshot, such as a backup.

use std::fmt;

use super::{StateDb, families, tables::Replacement};
use crate::{Error, LogPosition};

/// Tables that are being filled and will replace the present ones.
///
/// Dropping it without [`Refill::finish`] changes nothing.
pub struct Refill<'a> {
    tables: Box<dyn Replacement<'a> + 'a>,
    state: &'a StateDb,
}

impl fmt::Debug for Refill<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Refill").finish_non_exhaustive()
    }
}

impl StateDb {
    /// Starts to fill new tables; waits for an installation that is under way.
    ///
    /// # Errors
    /// Fails when the directory cannot be written.
    pub fn refill(&self) -> Result<Refill<'_>, Error> {
        Ok(Refill {
            tables: self.replace()?,
            state: self,
        })
    }
}

impl Refill<'_> {
    /// Adds one record. `number` is the table's number in digests.
    ///
    /// # Errors
    /// Fails if a newer release wrote the record, or on an I/O error.
    pub fn put(&mut self, number: u8, key: &[u8], value: &[u8]) -> Result<(), Error> {
        let table = families::table(number).ok_or_else(|| {
            Error::corrupt(
                "backup",
                format!("table {number} is unknown to this release"),
            )
        })?;
        self.tables.put(table, key, value)
    }

    /// Durably activates the new tables. Must not run concurrently with commits.
    ///
    /// # Errors
    /// After an error the process should restart.
    pub fn finish(self, applied: &LogPosition, membership: &[u8]) -> Result<(), Error> {
        self.state.indexes.clear();
        self.tables
            .seal(Some(applied), Some(membership))?
            .activate()
    }
}

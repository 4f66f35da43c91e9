//! Storage backend of the replicated tables.

use bytes::Bytes;
use tidegate_state::{StateReader, Table};

use super::Commit;
use crate::{Error, LogPosition};

/// Reads the tables, and how far the log is applied to them.
pub(crate) trait AppliedReader: StateReader + Send + Sync {
    /// The last applied position; none in an empty database.
    fn applied(&self) -> Result<Option<LogPosition>, Error>;

    /// The membership at that position; opaque here.
    fn membership(&self) -> Result<Option<Bytes>, Error>;
}

/// Holds the tables of one node; reads see the newest commit.
pub(crate) trait Tables: AppliedReader {
    /// Returns a point-in-time view, unaffected by later commits and replacements.
    fn view(&self) -> Box<dyn TablesView>;

    /// Commits one batch, not necessarily durably.
    fn commit(&self, commit: Commit<'_>) -> Result<(), Error>;

    /// Makes every commit so far durable.
    fn sync(&self) -> Result<(), Error>;

    /// Cancels visits of every record, now and later.
    fn interrupt(&self);

    /// Starts to fill new tables; waits for a replacement that is under way.
    fn replace<'a>(&'a self) -> Result<Box<dyn Replacement<'a> + 'a>, Error>;
}

/// Called with the number, key and value of every record.
pub(crate) type Visit<'a> = dyn FnMut(u8, &[u8], &[u8]) -> Result<(), Error> + 'a;

/// The tables as they were at one moment.
pub(crate) trait TablesView: AppliedReader {
    /// Visits every record of every table, in the order of digests.
    fn for_each(&self, visit: &mut Visit<'_>) -> Result<(), Error>;
}

/// Tables that are being filled and will replace the present ones. Dropping them changes nothing.
pub(crate) trait Replacement<'a> {
    /// Adds one record.
    fn put(&mut self, table: Table, key: &[u8], value: &[u8]) -> Result<(), Error>;

    /// Makes the new tables durable; the old ones still serve, also after a crash.
    fn seal(
        self: Box<Self>,
        applied: Option<&LogPosition>,
        membership: Option<&[u8]>,
    ) -> Result<Box<dyn SealedReplacement + 'a>, Error>;
}

/// Complete, durable tables that are ready to be activated.
pub(crate) trait SealedReplacement {
    /// Activates the new tables, also for existing handles.
    fn activate(self: Box<Self>) -> Result<(), Error>;
}

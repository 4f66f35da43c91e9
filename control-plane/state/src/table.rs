//! The state's tables and their changes.

use std::error::Error;

use bytes::Bytes;

/// One column family of the state database. The order is the order of digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Table {
    /// Counters and watermarks of the rules themselves.
    Meta,
    /// Every resource, wrapped in [`Stored`](crate::Stored).
    Resource,
    /// Content-addressed bytes and their reference counts.
    Object,
    /// Lookups by something other than the ID, and uniqueness.
    Index,
    /// Deployment history.
    Deployment,
    /// Change events, by revision.
    Event,
    /// Results of recent transactions by idempotency key.
    Idempotency,
    /// Objects that views are made of.
    Live,
}

impl Table {
    /// All tables, in order.
    pub const ALL: [Table; 8] = [
        Table::Meta,
        Table::Resource,
        Table::Object,
        Table::Index,
        Table::Deployment,
        Table::Event,
        Table::Idempotency,
        Table::Live,
    ];

    /// Stable name, usable as a column-family name.
    pub const fn name(self) -> &'static str {
        match self {
            Table::Meta => "meta",
            Table::Resource => "resource",
            Table::Object => "object",
            Table::Index => "index",
            Table::Deployment => "deployment",
            Table::Event => "event",
            Table::Idempotency => "idempotency",
            Table::Live => "live",
        }
    }
}

/// Failure to read the state. Fatal for a replica, which must not continue on a guess.
#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    /// The store could not be read.
    #[error("cannot read table {}", .table.name())]
    Storage {
        /// Table that was read.
        table: Table,
        /// The store's error.
        #[source]
        source: Box<dyn Error + Send + Sync>,
    },
    /// A stored value is invalid.
    #[error("corrupt value in table {}: {detail}", .table.name())]
    Corrupt {
        /// Table that was read.
        table: Table,
        /// Why the value is invalid.
        detail: String,
    },
}

impl ReadError {
    /// Wraps an error of the store.
    pub fn storage(table: Table, source: impl Error + Send + Sync + 'static) -> ReadError {
        ReadError::Storage {
            table,
            source: Box::new(source),
        }
    }

    /// Returns the error for stored bytes that cannot be interpreted.
    pub fn corrupt(table: Table, detail: impl Into<String>) -> ReadError {
        ReadError::Corrupt {
            table,
            detail: detail.into(),
        }
    }
}

/// One change of the state. `None` deletes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// Table to change.
    pub table: Table,
    /// Whole key.
    pub key: Bytes,
    /// New value, or `None` to delete.
    pub value: Option<Bytes>,
}

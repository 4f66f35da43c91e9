//! The trait for reading the state.

use bytes::Bytes;

use crate::{ReadError, Table, index_cache::cache::StateVersion};

/// A consistent state to read from. Keys order bytewise.
pub trait StateReader {
    /// Reads one value.
    ///
    /// # Errors
    /// When the store cannot be read.
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError>;

    /// Reads up to `limit` entries whose key starts with `prefix`, in key order.
    ///
    /// `after` is a whole key, prefix included; entries up to and including it are skipped.
    ///
    /// # Errors
    /// When the store cannot be read.
    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError>;

    /// Identifies the state, if it cannot change under the reader. Without a version, each use of a
    /// [derived index](crate::derived) builds it.
    ///
    /// # Errors
    /// When the store cannot be read.
    fn version(&self) -> Result<Option<StateVersion<'_>>, ReadError> {
        Ok(None)
    }
}

impl<R: StateReader + ?Sized> StateReader for &R {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Bytes>, ReadError> {
        (**self).get(table, key)
    }

    fn scan(
        &self,
        table: Table,
        prefix: &[u8],
        after: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, ReadError> {
        (**self).scan(table, prefix, after, limit)
    }

    fn version(&self) -> Result<Option<StateVersion<'_>>, ReadError> {
        (**self).version()
    }
}

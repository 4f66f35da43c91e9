//! Lists audit records.

use bytes::Bytes;

use super::{
    StoredRecord,
    record::{PREFIX, newest_first},
};
use crate::{
    ReadError, StateReader, Table,
    key::{self, Index},
};

/// The ID of a resource under which records are indexed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// An API.
    Api(&'a str),
    /// An application.
    Application(&'a str),
}

impl Subject<'_> {
    pub(super) fn prefix(self, environment: &str) -> Bytes {
        let owner = match self {
            Self::Api(id) => format!("api/{id}"),
            Self::Application(id) => format!("application/{id}"),
        };
        key::index_member(Index::Audit, environment, &owner, "")
    }
}

/// Lists up to `limit` records before the sequence `before`, newest first: those of a subject in an
/// environment, or all.
///
/// # Errors
/// When the state cannot be read, or a listed record is damaged.
pub fn records(
    reader: &dyn StateReader,
    subject: Option<(&str, Subject<'_>)>,
    before: u64,
    limit: usize,
) -> Result<Vec<StoredRecord>, ReadError> {
    let (table, prefix) = match subject {
        Some((environment, subject)) => (Table::Index, subject.prefix(environment)),
        None => (Table::Meta, Bytes::from_static(PREFIX)),
    };
    let entries = reader.scan(table, &prefix, Some(&newest_first(&prefix, before)), limit)?;
    let decode = |(key, value): (Bytes, Bytes)| {
        let sequence = key
            .last_chunk()
            .map_or(0, |complement| !u64::from_be_bytes(*complement));
        let stored = match subject {
            Some(_) => StoredRecord::read(reader, sequence)?,
            None => StoredRecord::decode(sequence, value),
        };
        stored.map_err(|damage| ReadError::corrupt(Table::Meta, damage.to_string()))
    };
    entries.into_iter().map(decode).collect()
}

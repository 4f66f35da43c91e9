//! Lists audit records.

use bytes::Bytes;

use super::{
    Head, StoredRecord, actor_key,
    record::{PREFIX, newest_first},
};
use crate::{
    ApiId, ApplicationId, EnvironmentId, ReadError, StateReader, Table,
    key::{self, Index},
};

/// The ID of a resource under which records are indexed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject<'a> {
    /// An API.
    Api(&'a ApiId),
    /// An application.
    Application(&'a ApplicationId),
}

impl Subject<'_> {
    pub(super) fn prefix(self, environment: &EnvironmentId) -> Bytes {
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
    subject: Option<(&EnvironmentId, Subject<'_>)>,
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

/// Lists up to `limit` retained records after the sequence `after`, oldest first.
///
/// # Errors
/// When the state cannot be read.
pub fn records_after(
    reader: &dyn StateReader,
    after: u64,
    limit: u16,
) -> Result<Vec<StoredRecord>, ReadError> {
    let head = Head::read(reader)?;
    let after = after.max(head.pruned);
    let count =
        u16::try_from(head.last.saturating_sub(after)).map_or(limit, |left| left.min(limit));
    let mut found = records(reader, None, after + u64::from(count) + 1, count.into())?;
    found.reverse();
    Ok(found)
}

/// Returns the total size of the retained records that are charged to `actor`.
///
/// # Errors
/// When the state cannot be read.
pub fn actor_bytes(reader: &dyn StateReader, actor: &str) -> Result<u64, ReadError> {
    let stored = reader.get(Table::Meta, &actor_key(actor))?;
    Ok(stored
        .and_then(|bytes| bytes.first_chunk().copied())
        .map_or(0, u64::from_be_bytes))
}

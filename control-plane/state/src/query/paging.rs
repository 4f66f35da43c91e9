//! Bounded scans of a key range.

use bytes::Bytes;

use crate::{ReadError, StateReader, Table};

/// Maximum entries per page.
pub const PAGE_MAX: usize = 1000;

/// One page of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T> {
    /// The entries.
    pub items: Vec<T>,
    /// The cursor to pass as `after` for the next page; `None` on the last one.
    pub next: Option<String>,
}

/// Entries of one page before decoding; names are keys without the prefix.
pub(crate) struct RawPage {
    pub(super) entries: Vec<(String, Bytes)>,
    pub(super) next: Option<String>,
}

impl RawPage {
    pub(crate) fn map<T>(
        self,
        mut decode: impl FnMut(&str, &Bytes) -> Result<T, ReadError>,
    ) -> Result<Page<T>, ReadError> {
        let items = self
            .entries
            .iter()
            .map(|(name, bytes)| decode(name, bytes))
            .collect::<Result<Vec<_>, _>>()?;
        Ok(Page {
            items,
            next: self.next,
        })
    }
}

pub(crate) fn page_of(
    reader: &dyn StateReader,
    table: Table,
    prefix: &Bytes,
    after: Option<&str>,
    limit: usize,
) -> Result<RawPage, ReadError> {
    let after = after.map(|after| [prefix.as_ref(), after.as_bytes()].concat());
    let limit = limit.clamp(1, PAGE_MAX);
    let mut found = reader.scan(table, prefix, after.as_deref(), limit.saturating_add(1))?;
    let more = found.len() > limit;
    found.truncate(limit);
    let entries = found
        .into_iter()
        .map(|(key, bytes)| {
            let name = key.get(prefix.len()..).unwrap_or_default();
            Ok((text(table, name)?, bytes))
        })
        .collect::<Result<Vec<_>, ReadError>>()?;
    let next = entries
        .last()
        .filter(|_| more)
        .map(|(name, _)| name.clone());
    Ok(RawPage { entries, next })
}

pub(crate) fn text(table: Table, bytes: &[u8]) -> Result<String, ReadError> {
    String::from_utf8(bytes.to_vec()).map_err(|error| ReadError::corrupt(table, error.to_string()))
}

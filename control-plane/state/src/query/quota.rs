//! Queries for quota owners and high-water marks.

use bytes::Bytes;
use prost::Message as _;

use super::{PAGE_MAX, resource};
use crate::{EnvironmentId, QuotaMark, QuotaOwnersRecord, ReadError, StateReader, Table, key};

/// Reads the quota owners. The epoch is 0 before there are any.
///
/// # Errors
/// When the state cannot be read.
pub fn quota_owners(reader: &dyn StateReader) -> Result<QuotaOwnersRecord, ReadError> {
    let owners = resource::<QuotaOwnersRecord>(reader, EnvironmentId::NONE, "")?;
    Ok(owners.map(|owners| owners.value).unwrap_or_default())
}

/// Lists marks by counter and window, after `after`; at most [`PAGE_MAX`]. The last page is empty.
///
/// Expired windows remain listed for a while.
///
/// # Errors
/// When the state cannot be read.
pub fn quota_marks(
    reader: &dyn StateReader,
    after: Option<&QuotaMark>,
) -> Result<Vec<QuotaMark>, ReadError> {
    let after = after.map(|mark| key::quota_mark(&mark.counter, mark.window));
    let page = reader.scan(Table::Meta, key::QUOTA_MARK, after.as_deref(), PAGE_MAX)?;
    page.into_iter().map(|(_, bytes)| decode(bytes)).collect()
}

pub(crate) fn quota_mark(
    reader: &dyn StateReader,
    key: &[u8],
) -> Result<Option<QuotaMark>, ReadError> {
    reader.get(Table::Meta, key)?.map(decode).transpose()
}

fn decode(bytes: Bytes) -> Result<QuotaMark, ReadError> {
    QuotaMark::decode(bytes).map_err(|error| ReadError::corrupt(Table::Meta, error.to_string()))
}

//! Queries for assets and dynamic values.

use super::{Page, Resource, paging::page_of, resource};
use crate::{
    DynamicValuesRecord, EnvironmentId, ReadError, StateReader, Table,
    key::{self, Index},
};

/// Returns the IDs of up to `limit` APIs that use a shared policy group; `uses` selects drafts or
/// deployments.
///
/// # Errors
/// When the state cannot be read.
pub fn users_of_asset(
    reader: &dyn StateReader,
    uses: Index,
    environment: &EnvironmentId,
    id: &str,
    limit: usize,
) -> Result<Vec<String>, ReadError> {
    let prefix = key::index_member(uses, environment, id, "");
    let page = page_of(reader, Table::Index, &prefix, None, limit)?;
    Ok(page.map(|api_id, _| Ok(api_id.to_owned()))?.items)
}

/// Reads the dynamic values for a dictionary (`dictionary`) or an API (`properties`).
///
/// # Errors
/// When the state cannot be read.
pub fn feed(
    reader: &dyn StateReader,
    environment: &EnvironmentId,
    kind: &str,
    id: &str,
) -> Result<Option<Resource<DynamicValuesRecord>>, ReadError> {
    resource(reader, environment, &format!("{kind}/{id}"))
}

/// Lists the dynamic values, as `<object kind>/<id>`.
///
/// # Errors
/// When the state cannot be read.
pub fn feeds(
    reader: &dyn StateReader,
    environment: &EnvironmentId,
    after: Option<&str>,
    limit: usize,
) -> Result<Page<String>, ReadError> {
    let prefix = key::index_prefix(Index::Feed, environment);
    let page = page_of(reader, Table::Index, &prefix, after, limit)?;
    page.map(|name, _| Ok(name.to_owned()))
}

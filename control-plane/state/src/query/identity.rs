//! Queries for identities, CAs and signing keys.

use super::{PAGE_MAX, Page, Resource, read::resources, resource};
use crate::{
    AuthorityRecord, EnvironmentId, IdentityRecord, ReadError, SigningKeyRecord, StateReader,
};

/// Reads an identity: `edge/<name>` or `node/<number>`.
///
/// # Errors
/// When the state cannot be read.
pub fn identity(
    reader: &dyn StateReader,
    id: &str,
) -> Result<Option<Resource<IdentityRecord>>, ReadError> {
    resource(reader, EnvironmentId::NONE, id)
}

/// Lists identities by ID, revoked ones too.
///
/// # Errors
/// When the state cannot be read.
pub fn identities(
    reader: &dyn StateReader,
    after: Option<&str>,
    limit: usize,
) -> Result<Page<Resource<IdentityRecord>>, ReadError> {
    resources(reader, EnvironmentId::NONE, after, limit)
}

/// Lists the certificate authorities, oldest first. The last one issues.
///
/// # Errors
/// When the state cannot be read.
pub fn authorities(reader: &dyn StateReader) -> Result<Vec<AuthorityRecord>, ReadError> {
    let page = resources::<AuthorityRecord>(reader, EnvironmentId::NONE, None, PAGE_MAX)?;
    Ok(page.items.into_iter().map(|found| found.value).collect())
}

/// Reads a signing key.
///
/// # Errors
/// When the state cannot be read.
pub fn signing_key(
    reader: &dyn StateReader,
    id: &str,
) -> Result<Option<SigningKeyRecord>, ReadError> {
    let found = resource::<SigningKeyRecord>(reader, EnvironmentId::NONE, id)?;
    Ok(found.map(|found| found.value))
}

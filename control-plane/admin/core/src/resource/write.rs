//! Prepares the writes that create, replace and delete the resources of a kind.

use tidegate_model::ErrorCode;
use tidegate_state::{
    Collection as _, Documents, EnvironmentId, NamedRecord as _, Resource, StateReader, query,
};

use super::{Record, ResourceRef, ResourceType};
use crate::{AdminError, PreparedWrite, lookup};

/// Prepares the creation of a resource. Its ID must derive from the idempotency key, so that it
/// exists only if this call was already executed.
pub fn create<K: ResourceType>(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: K,
    record: &Record<K>,
) -> Result<PreparedWrite, AdminError> {
    lookup::environment(state, environment)?;
    let mut decision = PreparedWrite::default();
    let stored = kind.collection().get(state, environment, record.id())?;
    if stored.is_none() {
        put(state, &mut decision, environment, kind, None, record)?;
    }
    Ok(decision)
}

/// Prepares to replace a resource with the result of `edit`, if `if_match` is empty or its etag.
/// The response is its ID.
pub fn update<K: ResourceType>(
    state: &dyn StateReader,
    named: &ResourceRef<K>,
    if_match: &str,
    edit: impl FnOnce(&Record<K>) -> Result<Record<K>, AdminError>,
) -> Result<PreparedWrite, AdminError> {
    let (environment, kind) = (&named.environment, named.kind);
    let stored = named.find(state)?;
    kind.check_etag(&stored.value, if_match)?;
    let record = edit(&stored.value)?;
    let mut write = PreparedWrite {
        response: record.id().to_owned().into(),
        ..PreparedWrite::default()
    };
    if record != stored.value {
        put(state, &mut write, environment, kind, Some(&stored), &record)?;
    }
    Ok(write)
}

/// Adds to a write the creation of `record`, or its replacement of `stored`.
pub fn put<K: ResourceType>(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    kind: K,
    stored: Option<&Resource<Record<K>>>,
    record: &Record<K>,
) -> Result<(), AdminError> {
    let collection = kind.collection();
    let op = collection.put_op(environment, record.clone());
    let revision = stored.map_or(0, |stored| stored.revision);
    let precondition = collection.precondition(environment, record.id(), revision);
    write.preconditions.push(precondition);
    write.ops.push(op);
    let before = stored.map(|stored| &stored.value);
    kind.on_put(state, write, environment, before, record)
}

/// Fails if an environment has no room for another resource of a kind.
pub fn check_count(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    collection: Documents<'_>,
    limit: usize,
) -> Result<(), AdminError> {
    if collection
        .names(state, environment, None, limit)?
        .items
        .len()
        < limit
    {
        return Ok(());
    }
    let message = format!("an environment has at most {limit} {}s", collection.kind);
    Err(AdminError::precondition(ErrorCode::Limit, message))
}

/// Like [`check_count`], but without the resources that belong to an API, which have a limit of their own.
pub fn check_unowned_count(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    collection: Documents<'_>,
    limit: usize,
) -> Result<(), AdminError> {
    let mut count = 0;
    crate::paging::for_each(
        |after| collection.list(state, environment, after, query::PAGE_MAX),
        |stored| count += usize::from(stored.value.owners.is_empty()),
    )?;
    if count < limit {
        return Ok(());
    }
    let kind = collection.kind;
    let message = format!("an environment has at most {limit} {kind}s besides those of APIs");
    Err(AdminError::precondition(ErrorCode::Limit, message))
}

/// Adds the deletion of a resource to a write.
pub fn delete<K: ResourceType>(
    state: &dyn StateReader,
    decision: &mut PreparedWrite,
    environment: &EnvironmentId,
    kind: K,
    stored: &Resource<Record<K>>,
) -> Result<(), AdminError> {
    kind.on_delete(state, decision, environment, &stored.value)?;
    require_revision(decision, environment, kind, stored);
    let op = kind.collection().delete_op(environment, stored.value.id());
    decision.ops.push(op);
    Ok(())
}

/// Adds the precondition that a resource is still as it was read.
pub fn require_revision<K: ResourceType>(
    decision: &mut PreparedWrite,
    environment: &EnvironmentId,
    kind: K,
    stored: &Resource<Record<K>>,
) {
    let (collection, id) = (kind.collection(), stored.value.id());
    let precondition = collection.precondition(environment, id, stored.revision);
    decision.preconditions.push(precondition);
}

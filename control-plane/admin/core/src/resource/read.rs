//! Finding and listing the resources of a kind.

use tidegate_state::{Collection as _, EnvironmentId, Resource, StateReader, query};

use super::{Record, ResourceType};
use crate::{AdminError, environment, lookup, paging::Page};

/// The resource that a request names.
#[derive(Debug, Clone)]
pub struct ResourceRef<K> {
    pub environment: EnvironmentId,
    pub kind: K,
    pub name: String,
}

impl<K: ResourceType> ResourceRef<K> {
    pub fn parse(environment_id: &str, kind: K, name: &str) -> Result<Self, AdminError> {
        Ok(Self {
            environment: environment(environment_id)?,
            kind,
            name: name.to_owned(),
        })
    }

    pub fn find(&self, state: &dyn StateReader) -> Result<Resource<Record<K>>, AdminError> {
        find(state, &self.environment, self.kind, &self.name)
    }
}

/// Returns a resource by ID, else by secondary key if the kind allows that, else by name.
pub fn find<K: ResourceType>(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: K,
    name: &str,
) -> Result<Resource<Record<K>>, AdminError> {
    lookup::in_collection(
        state,
        environment,
        (kind.kind(), kind.collection()),
        name,
        kind.is_found_by_key(),
    )
}

/// Returns one page of resources, ordered by ID.
pub fn list<K: ResourceType>(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: K,
    page: &Page,
) -> Result<query::Page<Resource<Record<K>>>, AdminError> {
    lookup::environment(state, environment)?;
    let (collection, after) = (kind.collection(), page.after_id()?);
    Ok(collection.list(state, environment, after.as_deref(), page.size)?)
}

//! Finding and listing the resources of a kind.

use tidegate_state::{Collection as _, Resource, StateReader, query};

use super::{Kind, Record};
use crate::{AdminError, Page, environment, lookup};

/// The resource that a request names.
#[derive(Debug, Clone)]
pub(crate) struct ResourceRef<K> {
    pub environment: String,
    pub kind: K,
    pub name: String,
}

impl<K: Kind> ResourceRef<K> {
    pub(crate) fn parse(environment_id: &str, kind: K, name: &str) -> Result<Self, AdminError> {
        Ok(Self {
            environment: environment(environment_id)?,
            kind,
            name: name.to_owned(),
        })
    }

    pub(crate) fn find(&self, state: &dyn StateReader) -> Result<Resource<Record<K>>, AdminError> {
        find(state, &self.environment, self.kind, &self.name)
    }
}

/// Returns a resource by ID, else by secondary key if the kind allows that, else by name.
pub(crate) fn find<K: Kind>(
    state: &dyn StateReader,
    environment: &str,
    kind: K,
    name: &str,
) -> Result<Resource<Record<K>>, AdminError> {
    lookup::check(kind.name(), name)?;
    let collection = kind.collection();
    if let Some(found) = collection.get(state, environment, name)? {
        return Ok(found);
    }
    if kind.is_found_by_key()
        && let Some(found) = collection.by_key(state, environment, name)?
    {
        return Ok(found);
    }
    let found = collection.by_name(state, environment, name)?;
    found.ok_or_else(|| AdminError::not_found(kind.name(), name))
}

/// Returns one page of resources, ordered by ID.
pub(crate) fn list<K: Kind>(
    state: &dyn StateReader,
    environment: &str,
    kind: K,
    page: &Page,
) -> Result<query::Page<Resource<Record<K>>>, AdminError> {
    lookup::environment(state, environment)?;
    let (collection, after) = (kind.collection(), page.after_id()?);
    Ok(collection.list(state, environment, after.as_deref(), page.size)?)
}

//! The stored keys that an index is derived from.

use std::collections::BTreeSet;

use bytes::Bytes;

use crate::{AssetKind, ResourceKind, RolloutSubject, Table, index_cache::journal::TABLES, key};

/// A range of stored keys that an index is derived from. What follows the prefix in a key is the ID of an entry.
#[derive(Clone, Debug)]
pub struct Source {
    pub(super) table: Table,
    pub(super) prefix: Bytes,
}

impl Source {
    /// The resources of a kind.
    pub fn resources(kind: ResourceKind, environment: &str) -> Self {
        Self::resources_from(key::resource_prefix(kind, environment))
    }

    /// The resources whose keys start with `prefix`.
    pub fn resources_from(prefix: Bytes) -> Self {
        let table = Table::Resource;
        Self { table, prefix }
    }

    /// The entries of a stored index whose keys start with `prefix`.
    pub fn index_entries(prefix: Bytes) -> Self {
        let table = Table::Index;
        Self { table, prefix }
    }

    /// The live objects of APIs, and those that are being rolled out.
    pub fn deployed_apis(environment: &str) -> [Self; 2] {
        Self::deployed(AssetKind::Unspecified, environment)
    }

    /// Like [`Self::deployed_apis`], for a kind of asset.
    pub fn deployed(kind: AssetKind, environment: &str) -> [Self; 2] {
        let subject = RolloutSubject::new(kind, "");
        [subject.kind(), &subject.candidate_kind()].map(|kind| Self::live(environment, kind))
    }

    /// The live objects of a kind.
    pub fn live(environment: &str, kind: &str) -> Self {
        Self {
            table: Table::Live,
            prefix: key::live(environment, kind, ""),
        }
    }

    /// All resources, entries of stored indexes and live objects.
    pub fn all() -> [Self; 3] {
        TABLES.map(|table| Self {
            table,
            prefix: Bytes::new(),
        })
    }

    pub(super) fn id_in(&self, table: Table, key: &[u8]) -> Option<String> {
        if table != self.table {
            return None;
        }
        Some(String::from_utf8_lossy(key.strip_prefix(&*self.prefix)?).into_owned())
    }
}

/// Returns the IDs in those keys that belong to a source.
pub(super) fn ids_in<'a>(
    sources: &[Source],
    keys: impl IntoIterator<Item = (Table, &'a Bytes)>,
) -> BTreeSet<String> {
    let mut ids = BTreeSet::new();
    for (table, key) in keys {
        ids.extend(sources.iter().filter_map(|source| source.id_in(table, key)));
    }
    ids
}

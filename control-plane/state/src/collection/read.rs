//! The collection traits, and their reads.

use bytes::Bytes;

use crate::{
    EnvironmentId, Op, Page, Precondition, ReadError, Resource, StateReader, Table,
    key::{self, Index},
    query::{self, Record},
};

/// A record with an ID, a name and secondary keys. Each is unique in its collection and
/// environment.
pub trait NamedRecord: Record + Clone + PartialEq {
    /// Index from names to IDs.
    const NAME_INDEX: Index;
    /// Index from secondary keys to IDs.
    const KEY_INDEX: Index;

    /// Returns the ID, which never changes.
    fn id(&self) -> &str;

    /// Returns the name.
    fn name(&self) -> &str;

    /// Returns the secondary keys. Empty ones are not indexed.
    fn keys(&self) -> &[String];
}

/// The stored resources of one kind.
pub trait Collection: Copy {
    /// The stored record type.
    type Record: NamedRecord;

    /// Returns the name of the kind, as watchers see it.
    fn kind_name(&self) -> &str;

    /// Returns the operation that creates or replaces a resource.
    fn put_op(self, environment: &EnvironmentId, record: Self::Record) -> Op;

    /// Returns the operation that deletes a resource.
    fn delete_op(self, environment: &EnvironmentId, id: &str) -> Op;

    /// Returns an ID, name or key as it is stored. Kinds that share a record type are kept apart by
    /// a prefix.
    fn qualify(self, text: &str) -> String {
        format!("{}/{text}", self.kind_name())
    }

    /// Returns the environment under which the resources are stored: empty for a kind that is global.
    fn scope(self, environment: &EnvironmentId) -> &EnvironmentId {
        environment
    }

    /// Returns the key under which a resource is stored.
    fn resource_key(self, environment: &EnvironmentId, id: &str) -> Bytes {
        key::resource(
            Self::Record::KIND,
            self.scope(environment),
            &self.qualify(id),
        )
    }

    /// Returns the precondition that a resource is at `revision`; 0 if it must not exist.
    fn precondition(self, environment: &EnvironmentId, id: &str, revision: u64) -> Precondition {
        Precondition {
            kind: Self::Record::KIND,
            environment: self.scope(environment).to_owned(),
            id: self.qualify(id),
            revision,
        }
    }

    /// Reads a resource by ID.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn get(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<Option<Resource<Self::Record>>, ReadError> {
        query::resource(reader, self.scope(environment), &self.qualify(id))
    }

    /// Reads a resource by name.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn by_name(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        name: &str,
    ) -> Result<Option<Resource<Self::Record>>, ReadError> {
        indexed(self, reader, Self::Record::NAME_INDEX, environment, name)
    }

    /// Reads a resource by one of its secondary keys.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn by_key(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        key: &str,
    ) -> Result<Option<Resource<Self::Record>>, ReadError> {
        indexed(self, reader, Self::Record::KEY_INDEX, environment, key)
    }

    /// Lists resources in the order of their IDs, after the ID `after`.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn list(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<Resource<Self::Record>>, ReadError> {
        let scope = self.scope(environment);
        let prefix = key::resource(Self::Record::KIND, scope, &self.qualify(""));
        query::page_of(reader, Table::Resource, &prefix, after, limit)?
            .map(|_, bytes| query::decode_resource(Table::Resource, bytes))
    }

    /// Lists names with their IDs, without reading any record.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn names(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<(String, String)>, ReadError> {
        let scope = self.scope(environment);
        let prefix = key::index(Self::Record::NAME_INDEX, scope, &self.qualify(""));
        query::index_entries(reader, &prefix, after, limit)
    }

    /// Lists the secondary keys that start with `prefix`, without it, and their IDs.
    ///
    /// Keys such as `api/<API id>/<page id>` make this a one-to-many lookup.
    ///
    /// # Errors
    /// When the state cannot be read.
    fn keys_from(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        prefix: &str,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<(String, String)>, ReadError> {
        let scope = self.scope(environment);
        let prefix = key::index(Self::Record::KEY_INDEX, scope, &self.qualify(prefix));
        query::index_entries(reader, &prefix, after, limit)
    }
}

fn indexed<C: Collection>(
    collection: C,
    reader: &dyn StateReader,
    index: Index,
    environment: &EnvironmentId,
    value: &str,
) -> Result<Option<Resource<C::Record>>, ReadError> {
    let scope = collection.scope(environment);
    let key = key::index(index, scope, &collection.qualify(value));
    match reader.get(Table::Index, &key)? {
        Some(id) => collection.get(reader, environment, &query::text(Table::Index, &id)?),
        None => Ok(None),
    }
}

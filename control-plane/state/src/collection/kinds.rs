//! The collections, each with its indexes and the operations that write it.

use std::slice;

use super::{Collection, NamedRecord};
use crate::{
    ApplicationId, ApplicationRecord, AssetKind, AssetRecord, DocumentRecord, EnvironmentId, Op,
    Page, ReadError, Resource, ResourceKind, StateReader, Table,
    key::{self, Index},
    level,
    op::{DeleteApplication, DeleteAsset, DeleteDocument, PutApplication, PutAsset, PutDocument},
    query,
};

/// The documents of one kind. All such kinds share one record type and two operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Documents<'a> {
    /// Name of the kind, without a slash. It is part of every stored key, so it never changes.
    pub kind: &'a str,
    /// Feature level from which the kind can be written.
    level: u32,
    /// Whether the documents belong to the cluster instead of an environment.
    pub is_global: bool,
}

impl<'a> Documents<'a> {
    /// Returns a kind whose documents belong to an environment.
    #[must_use]
    pub const fn new(kind: &'a str) -> Self {
        Self {
            kind,
            level: level::MINIMUM,
            is_global: false,
        }
    }

    /// Returns a kind whose documents belong to the cluster.
    #[must_use]
    pub const fn global(kind: &'a str) -> Self {
        Self {
            is_global: true,
            ..Self::new(kind)
        }
    }

    /// Sets the feature level that introduces the kind.
    #[must_use]
    pub const fn since(self, level: u32) -> Self {
        Self { level, ..self }
    }

    /// Returns the operation that replaces a document and keeps its actor.
    #[must_use]
    pub fn put_op_keeping_actor(self, environment: &EnvironmentId, record: DocumentRecord) -> Op {
        Op::from(PutDocument {
            keeps_actor: true,
            ..self.put_document(environment, record)
        })
    }

    fn put_document(self, environment: &EnvironmentId, record: DocumentRecord) -> PutDocument {
        PutDocument {
            environment: self.scope(environment).to_owned(),
            kind: self.kind.to_owned(),
            level: self.level,
            record,
            keeps_actor: false,
        }
    }

    /// Lists the documents that the resource with the key `owner` owns, by ID, after the ID `after`.
    ///
    /// # Errors
    /// When the state cannot be read.
    pub fn owned_by(
        self,
        reader: &dyn StateReader,
        environment: &EnvironmentId,
        owner: &[u8],
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<Resource<DocumentRecord>>, ReadError> {
        let prefix = [key::owned_prefix(owner), self.resource_key(environment, "")].concat();
        query::page_of(reader, Table::Index, &prefix.into(), after, limit)?.map(|id, _| {
            let missing = || ReadError::corrupt(Table::Index, "an owned document is missing");
            self.get(reader, environment, id)?.ok_or_else(missing)
        })
    }
}

impl Collection for Documents<'_> {
    type Record = DocumentRecord;

    fn kind_name(&self) -> &str {
        self.kind
    }

    fn put_op(self, environment: &EnvironmentId, record: DocumentRecord) -> Op {
        Op::from(self.put_document(environment, record))
    }

    fn delete_op(self, environment: &EnvironmentId, id: &str) -> Op {
        Op::from(DeleteDocument {
            environment: self.scope(environment).to_owned(),
            kind: self.kind.to_owned(),
            id: id.to_owned(),
        })
    }

    fn scope(self, environment: &EnvironmentId) -> &EnvironmentId {
        if self.is_global {
            EnvironmentId::NONE
        } else {
            environment
        }
    }
}

impl NamedRecord for DocumentRecord {
    const NAME_INDEX: Index = Index::DocumentName;
    const KEY_INDEX: Index = Index::DocumentKey;

    fn id(&self) -> &str {
        &self.id
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn keys(&self) -> &[String] {
        &self.keys
    }
}

/// The applications. Their secondary key is the OAuth client ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Applications;

impl Collection for Applications {
    type Record = ApplicationRecord;

    fn kind_name(&self) -> &str {
        ResourceKind::Application.name()
    }

    fn put_op(self, environment: &EnvironmentId, record: ApplicationRecord) -> Op {
        Op::from(PutApplication {
            environment: environment.to_owned(),
            record,
        })
    }

    fn delete_op(self, environment: &EnvironmentId, id: &str) -> Op {
        Op::from(DeleteApplication {
            environment: environment.to_owned(),
            id: ApplicationId::unchecked(id),
        })
    }

    fn qualify(self, text: &str) -> String {
        text.to_owned()
    }
}

impl NamedRecord for ApplicationRecord {
    const NAME_INDEX: Index = Index::ApplicationName;
    const KEY_INDEX: Index = Index::ClientId;

    fn id(&self) -> &str {
        &self.id
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn keys(&self) -> &[String] {
        slice::from_ref(&self.client_id)
    }
}

/// The assets of one kind. Their secondary key is the alias.
impl Collection for AssetKind {
    type Record = AssetRecord;

    fn kind_name(&self) -> &str {
        self.name()
    }

    fn put_op(self, environment: &EnvironmentId, record: AssetRecord) -> Op {
        Op::from(PutAsset {
            environment: environment.to_owned(),
            record,
        })
    }

    fn delete_op(self, environment: &EnvironmentId, id: &str) -> Op {
        Op::from(DeleteAsset {
            environment: environment.to_owned(),
            kind: self.into(),
            id: id.to_owned(),
        })
    }
}

impl NamedRecord for AssetRecord {
    const NAME_INDEX: Index = Index::AssetName;
    const KEY_INDEX: Index = Index::AssetAlias;

    fn id(&self) -> &str {
        &self.id
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn keys(&self) -> &[String] {
        slice::from_ref(&self.alias)
    }
}

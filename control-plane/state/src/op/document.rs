//! Documents: the resources of every kind that has no replicated rules of its own.

use crate::{
    Collection as _, Documents, EnvironmentId, code,
    collection::write::{self, Rules},
    op::{
        certificate, live, ownership,
        routing::{ROUTE, ROUTE_BINDING, ROUTING_KINDS},
    },
    record::DocumentRecord,
    rejection::{OpError, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Maximum number of secondary keys of one document. Each costs a read and a write while the log is
/// applied.
const KEYS_MAX: usize = 1024;

/// Creates or replaces a document.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutDocument {
    /// Environment of the document; empty for a global kind.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Name of its kind.
    #[prost(string, tag = "2")]
    pub kind: String,
    /// Feature level that the kind needs.
    #[prost(uint32, tag = "3")]
    pub level: u32,
    /// The document.
    #[prost(message, required, tag = "4")]
    pub record: DocumentRecord,
    /// Whether an existing document keeps its actor, because the change only follows from another one.
    #[prost(bool, tag = "5")]
    pub keeps_actor: bool,
}

/// Deletes a document.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct DeleteDocument {
    /// Environment of the document; empty for a global kind.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// Name of its kind.
    #[prost(string, tag = "2")]
    pub kind: String,
    /// ID of the document.
    #[prost(string, tag = "3")]
    pub id: String,
}

impl Rules for Documents<'_> {
    const KEY_FIELD: &'static str = "record.keys";

    fn on_delete(
        self,
        overlay: &mut TxnOverlay<'_>,
        environment: &EnvironmentId,
        record: &DocumentRecord,
    ) -> Result<(), OpError> {
        if self.kind == certificate::CERTIFICATE {
            certificate::withdraw(overlay, environment, &record.id)?;
        } else if ROUTING_KINDS.contains(&self.kind) {
            live::clear(overlay, environment, self.kind, &record.id)?;
        } else if self.kind == ROUTE_BINDING {
            live::clear(overlay, environment, ROUTE, &record.id)?;
        }
        let key = self.resource_key(environment, &record.id);
        // First, so that documents which own each other are deleted once.
        ownership::reindex(overlay, &key, &record.owners, &[]);
        ownership::delete_owned(overlay, &key)
    }
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutDocument) -> Result<(), OpError> {
    let documents = collection(overlay, &op.environment, &op.kind)?;
    if op.record.keys.len() > KEYS_MAX {
        let message = format!("expected at most {KEYS_MAX} keys");
        return Err(reject(code::LIMIT, "record.keys", message));
    }
    if op.record.owners.len() > KEYS_MAX {
        let message = format!("expected at most {KEYS_MAX} owners");
        return Err(reject(code::LIMIT, "record.owners", message));
    }
    ownership::require_owners(overlay, &op.record.owners)?;
    let before = documents.get(overlay.state(), &op.environment, &op.record.id)?;
    let (owners, actor) = before
        .map(|before| (before.value.owners, before.actor))
        .unzip();
    let key = documents.resource_key(&op.environment, &op.record.id);
    ownership::reindex(
        overlay,
        &key,
        &owners.unwrap_or_default(),
        &op.record.owners,
    );
    write::put(overlay, documents, &op.environment, &op.record)?;
    if let Some(actor) = actor.filter(|_| op.keeps_actor) {
        overlay.set_actor(key, actor)?;
    }
    Ok(())
}

pub(super) fn delete(draft: &mut TxnOverlay<'_>, op: &DeleteDocument) -> Result<(), OpError> {
    let documents = collection(draft, &op.environment, &op.kind)?;
    write::delete(draft, documents, &op.environment, &op.id)
}

fn collection<'a>(
    draft: &TxnOverlay<'_>,
    environment: &EnvironmentId,
    kind: &'a str,
) -> Result<Documents<'a>, OpError> {
    if !environment.is_empty() {
        draft.require_environment(environment)?;
    }
    check_id("kind", kind)?;
    // A slash separates the kind from the ID in stored keys.
    if kind.contains('/') {
        return Err(reject(code::INVALID, "kind", "expected no \"/\""));
    }
    Ok(Documents::new(kind))
}

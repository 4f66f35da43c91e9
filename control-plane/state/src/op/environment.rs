//! Environments.

use bytes::Bytes;

use super::{DeleteDocument, UnregisterView, document, ownership, view};
use crate::{
    EnvironmentId, EnvironmentRecord, ReadError, ResourceKind, Table, code, key,
    rejection::{OpError, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Shortest pepper, in bytes: as strong as the hash it keys.
const PEPPER_BYTES_MIN: usize = 32;
/// Longest pepper, in bytes.
const PEPPER_BYTES_MAX: usize = 1024;

/// Creates an environment. Writing it again with the same pepper is allowed and keeps it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct PutEnvironment {
    /// ID of the environment.
    #[prost(string, tag = "1")]
    pub id: EnvironmentId,
    /// HMAC key under which API keys are hashed; at least 32 bytes, never changes.
    #[prost(bytes = "bytes", tag = "2")]
    pub api_key_pepper: Bytes,
}

/// Removes an environment with its documents, views and the documents that it owns. Rejected while it has an API, an
/// application or an asset.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct DeleteEnvironment {
    /// ID of the environment.
    #[prost(string, tag = "1")]
    pub id: EnvironmentId,
}

pub(super) fn put(overlay: &mut TxnOverlay<'_>, op: &PutEnvironment) -> Result<(), OpError> {
    let PutEnvironment { id, api_key_pepper } = op;
    check_id("id", id)?;
    if id.contains('/') {
        // View IDs are "<environment>/<tags>".
        return Err(reject(code::INVALID, "id", "expected no \"/\""));
    }
    if !(PEPPER_BYTES_MIN..=PEPPER_BYTES_MAX).contains(&api_key_pepper.len()) {
        let message = format!("expected {PEPPER_BYTES_MIN} to {PEPPER_BYTES_MAX} bytes");
        return Err(reject(code::INVALID, "api_key_pepper", message));
    }
    if let Some(before) = overlay.record::<EnvironmentRecord>(EnvironmentId::NONE, id)? {
        if before.value.api_key_pepper != *api_key_pepper {
            // Every key hash of the environment would become useless.
            return Err(reject(
                code::IMMUTABLE,
                "api_key_pepper",
                "the pepper never changes",
            ));
        }
        return Ok(());
    }
    let record = EnvironmentRecord {
        id: id.clone(),
        api_key_pepper: api_key_pepper.clone(),
    };
    overlay.put_record(EnvironmentId::NONE, id, &record)?;
    overlay.changed(
        ResourceKind::Environment,
        EnvironmentId::NONE,
        id,
        id,
        false,
    );
    Ok(())
}

pub(super) fn delete(overlay: &mut TxnOverlay<'_>, op: &DeleteEnvironment) -> Result<(), OpError> {
    let id = &op.id;
    overlay.require_environment(id)?;
    for kind in [
        ResourceKind::Api,
        ResourceKind::Application,
        ResourceKind::Asset,
    ] {
        if first_id(overlay, &key::resource_prefix(kind, id))?.is_some() {
            return Err(reject(
                code::ASSET_IN_USE,
                "id",
                "the environment is not empty",
            ));
        }
    }
    while let Some(name) = first_id(overlay, &key::resource_prefix(ResourceKind::Document, id))? {
        let (kind, document) = name.split_once('/').unwrap_or_default();
        let op = DeleteDocument {
            environment: id.clone(),
            kind: kind.to_owned(),
            id: document.to_owned(),
        };
        document::delete(overlay, &op)?;
    }
    let views = key::resource(ResourceKind::View, "", &format!("{id}/"));
    while let Some(tags) = first_id(overlay, &views)? {
        view::unregister(
            overlay,
            &UnregisterView {
                view_id: format!("{id}/{tags}"),
            },
        )?;
    }
    ownership::delete_owned(overlay, &key::resource(ResourceKind::Environment, "", id))?;
    overlay.delete_record(ResourceKind::Claims, id, "");
    overlay.delete_record(ResourceKind::Environment, EnvironmentId::NONE, id);
    overlay.changed(ResourceKind::Environment, EnvironmentId::NONE, id, id, true);
    Ok(())
}

/// Returns what follows `prefix` in the key of the first resource that has it.
fn first_id(overlay: &TxnOverlay<'_>, prefix: &[u8]) -> Result<Option<String>, ReadError> {
    let mut found = overlay.state().scan(Table::Resource, prefix, None, 1)?;
    let rest = |key: Bytes| {
        String::from_utf8_lossy(key.get(prefix.len()..).unwrap_or_default()).into_owned()
    };
    Ok(found.pop().map(|(key, _)| rest(key)))
}

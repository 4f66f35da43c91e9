//! Reads and writes the resources of plain kinds.

use serde_json::Value;
use tidegate_model::{
    ExportInfo,
    document::{PlainKind, export_manifest},
};
use tidegate_proto::admin::v1::{
    ApplyMode, ApplyRequest, DeleteResourceRequest, GetResourceRequest, ListResourcesRequest,
    Resource,
};
use tidegate_wire::problem::Problem;

use super::apis::apply_documents;
use crate::{
    caller::Caller,
    response::{NoContent, internal},
};

/// The largest page.
const PAGE_SIZE: u32 = 500;

pub(super) async fn find(
    caller: &Caller,
    kind: &PlainKind,
    resource: String,
) -> Result<Resource, Problem> {
    let request = GetResourceRequest {
        environment: caller.environment.clone(),
        kind: kind.name().to_owned(),
        resource,
    };
    Ok(caller.resources().get_resource(request).await?.into_inner())
}

/// Lists a kind of which an environment can have at most 500.
pub(super) async fn list(caller: &Caller, kind: &PlainKind) -> Result<Vec<Resource>, Problem> {
    let request = ListResourcesRequest {
        environment: caller.environment.clone(),
        kind: kind.name().to_owned(),
        page_size: PAGE_SIZE,
        page_token: String::new(),
    };
    let found = caller.resources().list_resources(request).await?;
    Ok(found.into_inner().resources)
}

/// Returns the manifest of a canonical document. With `etag`, it replaces only that version.
pub(super) fn manifest(
    kind: &PlainKind,
    document: &Value,
    etag: Option<String>,
) -> Result<String, Problem> {
    let info = ExportInfo {
        etag,
        ..ExportInfo::default()
    };
    let manifest = export_manifest(kind.manifest_kind(), document, &info);
    manifest.ok_or_else(|| internal(&"a document is no object"))
}

/// Stores a canonical document, and returns it as stored.
pub(super) async fn store(
    caller: &Caller,
    kind: &PlainKind,
    document: &Value,
    etag: Option<String>,
    mode: ApplyMode,
) -> Result<Resource, Problem> {
    let request = ApplyRequest {
        mode: mode.into(),
        ..ApplyRequest::default()
    };
    let manifests = vec![manifest(kind, document, etag)?];
    let id = apply_documents(caller, manifests, request).await?;
    find(caller, kind, id).await
}

pub(super) async fn delete(
    caller: Caller,
    kind: &PlainKind,
    resource: String,
) -> Result<NoContent, Problem> {
    let request = DeleteResourceRequest {
        environment: caller.environment.clone(),
        kind: kind.name().to_owned(),
        resource,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.resources().delete_resource(request).await?;
    Ok(NoContent)
}

//! Reads a stored API, and makes the changes that need no validation.

use serde_json::Value;
use tidegate_control_admin_apis::{apis::state_change, deployments::historic_document};
use tidegate_control_admin_core::{AdminError, PreparedWrite, document_text::to_bytes, lookup};
use tidegate_state::{ApiId, ApiRecord, Op, op::PutApi, query};

use crate::importer::Context;

pub(super) fn find(cx: &Context<'_>, id: &str) -> Result<Option<ApiRecord>, AdminError> {
    Ok(query::api(&cx.after, cx.environment, &ApiId::unchecked(id))?.map(|stored| stored.value))
}

pub(super) fn get(cx: &Context<'_>, id: &str) -> Result<ApiRecord, AdminError> {
    find(cx, id)?.ok_or_else(|| AdminError::not_found("API", id))
}

/// Returns the draft that a deployment of an API or an asset was made from. Unlike the deployed object, no write rule changes it.
pub(super) fn deployed_document(
    cx: &Context<'_>,
    history_id: &str,
    number: u64,
) -> Result<Option<Value>, AdminError> {
    let deployment = query::deployment(&cx.after, cx.environment, history_id, number)?;
    deployment
        .map(|deployment| historic_document(&cx.after, &deployment.document_hash))
        .transpose()
}

/// Stores `record` with another document, which has the same name, listeners, plans and steps.
pub(super) fn replace_draft(
    cx: &mut Context<'_>,
    record: ApiRecord,
    document: &Value,
) -> Result<(), AdminError> {
    let op = PutApi {
        environment: cx.environment.clone(),
        record: ApiRecord {
            document: to_bytes(document)?,
            ..record
        },
    };
    write(cx, op.into())
}

pub(super) fn stop(cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
    let Some(record) = find(cx, id)?.filter(|record| record.started) else {
        return Ok(());
    };
    let live = lookup::live_object(&cx.after, cx.environment, &record.id)?;
    let op = state_change(cx.environment, &record.id, live, false)?;
    write(cx, op.into())
}

/// Adds an operation. Observing the object has added its precondition.
pub(super) fn write(cx: &mut Context<'_>, op: Op) -> Result<(), AdminError> {
    cx.merge(PreparedWrite {
        ops: vec![op],
        ..PreparedWrite::default()
    })
}

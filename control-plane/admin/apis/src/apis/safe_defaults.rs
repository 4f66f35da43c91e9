//! Gives the safe defaults to a draft that was stored without them.

use serde_json::Value;
use tidegate_check::edition::write_safe_defaults;
use tidegate_control_admin_core::{AdminError, PreparedWrite, document_text::to_bytes, lookup};
use tidegate_model::Kind;
use tidegate_state::{ApiId, ApiRecord, EnvironmentId, StateReader, op::PutApi, query};

use super::definition::deployed_part;
use crate::deployments::{exempting_definition, only_restricts};

/// Returns a document with the safe defaults that it lacks.
///
/// Returns `None` if it lacks none, or if it only restricts the running version, whose other clients must not be affected.
pub(super) fn completed(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiId,
    document: &Value,
) -> Result<Option<Value>, AdminError> {
    let mut completed = document.clone();
    if write_safe_defaults(Kind::Api, &mut completed, query::feature_level(state)?).is_empty() {
        return Ok(None);
    }
    let next = deployed_part(document);
    let restricted = exempting_definition(state, environment, api, &next, only_restricts)?;
    Ok(restricted.is_none().then_some(completed))
}

/// Returns the draft as it is to be deployed. If that differs from the stored one, `write` stores it.
pub(super) fn draft_to_deploy(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &ApiRecord,
    write: &mut PreparedWrite,
) -> Result<Value, AdminError> {
    let document = lookup::document(stored)?;
    let Some(completed) = completed(state, environment, &stored.id, &document)? else {
        return Ok(document);
    };
    let put = PutApi {
        environment: environment.to_owned(),
        record: ApiRecord {
            document: to_bytes(&completed)?,
            ..stored.clone()
        },
    };
    write.ops.push(put.into());
    Ok(completed)
}

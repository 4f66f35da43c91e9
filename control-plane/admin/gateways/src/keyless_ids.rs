//! Keeps an API from having the ID of a gateway's keyless API, whose analytics and logs it would get. The IDs that continue
//! with a slash belong to the shares of the gateway's namespaces.

use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_model::{
    Violation,
    gateway::{KEYLESS_API_PREFIX, keyless_api_id},
};
use tidegate_state::{ApiId, Collection as _, EnvironmentId, Op, StateReader, query};

use crate::stored::GATEWAYS;

/// Rejects a new API with such an ID, and a new gateway whose ID a stored API has.
pub(crate) fn check(state: &dyn StateReader, write: &PreparedWrite) -> Result<(), AdminError> {
    for op in &write.ops {
        match op {
            Op::PutApi(op) => {
                let id = op.record.id.as_str();
                if id.starts_with(KEYLESS_API_PREFIX)
                    && query::api(state, &op.environment, &op.record.id)?.is_none()
                {
                    let expected = format!(
                        "another ID: those that begin with `{KEYLESS_API_PREFIX}` belong to gateways"
                    );
                    return Err(Violation::new("id", id, expected).into());
                }
            }
            Op::PutDocument(op) if op.kind == GATEWAYS.kind => {
                let name = op.record.id.as_str();
                if let Some(id) = taken_id(state, &op.environment, name)?
                    && GATEWAYS.get(state, &op.environment, name)?.is_none()
                {
                    let expected = format!("another name: an API already has the ID {id}");
                    return Err(Violation::new("name", name, expected).into());
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Returns an ID of the gateway `name` that an API has.
fn taken_id(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    name: &str,
) -> Result<Option<ApiId>, AdminError> {
    let id = keyless_api_id(name);
    if query::api(state, environment, &id)?.is_some() {
        return Ok(Some(id));
    }
    let prefix = format!("{id}/");
    let next = query::apis(state, environment, Some(&prefix), 1)?
        .items
        .pop();
    Ok(next
        .map(|stored| stored.value.id)
        .filter(|next_id| next_id.starts_with(&prefix)))
}

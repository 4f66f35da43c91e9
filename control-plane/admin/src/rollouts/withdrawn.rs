//! Keeps content that a gate has rolled back from being deployed again by accident, as by a pipeline that applies the same
//! file.

use serde_json::Value;
use tidegate_model::ApiObject;
use tidegate_state::{StateReader, op::Deploy, query};

use super::leader::ACTOR;
use crate::{AdminError, lookup};

/// How many deployments back a rollback counts.
const EXAMINED_MAX: u64 = 20;

/// Rejects a deployment whose content a gate has rolled back when it was last deployed.
pub(crate) fn require_not_withdrawn(
    state: &dyn StateReader,
    deploy: &Deploy,
) -> Result<(), AdminError> {
    let numbers = (deploy.number.saturating_sub(EXAMINED_MAX).max(1)..deploy.number).rev();
    let history = numbers.filter_map(|number| {
        query::deployment(state, &deploy.environment, &deploy.api_id, number).transpose()
    });
    let history = history.collect::<Result<Vec<_>, _>>()?;
    if history
        .iter()
        .all(|record| record.withdrawn_reason.is_empty())
    {
        return Ok(());
    }
    let new: ApiObject<Value> = serde_json::from_slice(&deploy.object)
        .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
    // The deployment that follows a withdrawn one records its rollback.
    let mut next_author = "";
    for record in &history {
        if lookup::object(state, &record.object_hash)?.definition != new.definition {
            next_author = &record.author;
        } else if next_author == ACTOR && !record.withdrawn_reason.is_empty() {
            let name = lookup::api(state, &deploy.environment, &deploy.api_id)?
                .value
                .name;
            let message = format!(
                "a gate has rolled back this content of API {name:?} as deployment {}: {}. Change it, or force the deployment with --force",
                record.number, record.withdrawn_reason
            );
            return Err(AdminError::precondition("CONTENT_WITHDRAWN", message));
        } else {
            break;
        }
    }
    Ok(())
}

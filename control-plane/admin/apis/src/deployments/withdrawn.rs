//! Keeps content that a gate has rolled back from being deployed again by accident, as by a pipeline that applies the same
//! file.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::{ErrorCode, lenient::Lenient as _, outline::DeployedObject};
use tidegate_state::{EnvironmentId, RolloutSubject, StateReader, query};

use super::subject::Named;

/// How many deployments back a rollback counts.
const EXAMINED_MAX: u64 = 20;

/// Rejects the deployment `number` of `object` if a gate has rolled its content back when it was last deployed.
pub fn require_not_withdrawn(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    subject: RolloutSubject,
    number: u64,
    object: &[u8],
) -> Result<(), AdminError> {
    let (numbers, id) = (
        (number.saturating_sub(EXAMINED_MAX).max(1)..number).rev(),
        subject.history_id(),
    );
    let history =
        numbers.filter_map(|number| query::deployment(state, environment, &id, number).transpose());
    let history = history.collect::<Result<Vec<_>, _>>()?;
    if history
        .iter()
        .all(|record| record.withdrawn_reason.is_empty())
    {
        return Ok(());
    }
    let new = content(object)?;
    // The deployment that follows a withdrawn one records its rollback.
    let mut next_author = "";
    for record in &history {
        let earlier = lookup::encoded_object(state, &record.object_hash)?;
        if content(&earlier)? != new {
            next_author = &record.author;
        } else if next_author == ACTOR && !record.withdrawn_reason.is_empty() {
            let message = format!(
                "a gate has rolled back this content of {} as deployment {}: {}. Change it, or force the deployment with --force",
                Named::read(state, environment, subject)?,
                record.number,
                record.withdrawn_reason
            );
            return Err(AdminError::precondition(
                ErrorCode::ContentWithdrawn,
                message,
            ));
        } else {
            break;
        }
    }
    Ok(())
}

/// Returns an object without what each deployment adds. A dictionary has nothing of that.
fn content(object: &[u8]) -> Result<Value, AdminError> {
    let object: Value = serde_json::from_slice(object)
        .map_err(|error| AdminError::Internal(format!("a deployed object: {error}")))?;
    Ok(match DeployedObject::of(&object).definition {
        Value::Null => object,
        definition => definition.clone(),
    })
}

/// The author of the writes and their events.
pub(crate) const ACTOR: &str = "rollouts";

//! The shared policy groups that a review covers. Their steps run in the API, but are deployed on their own.

use std::collections::BTreeMap;

use memchr::memmem;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::Api;
use tidegate_state::{ApiRecord, AssetKind, Collection as _, EnvironmentId, StateReader, query};

use crate::assets::Groups;

/// The hash of the deployed version of each group, by its ID.
pub(super) type Versions = BTreeMap<String, String>;

/// Returns the versions of the deployed groups that a deployment of `draft` would run.
pub fn of_draft(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    draft: &ApiRecord,
) -> Result<Versions, AdminError> {
    let mut versions = Versions::new();
    if memmem::find(&draft.document, b"sharedPolicyGroupId").is_some()
        && let Ok(api) = Api::from_canonical(&tidegate_model::deployed_part::deployed_part(
            &lookup::document(draft)?,
        ))
    {
        for id in (Groups {
            state,
            environment,
            new: &[],
        })
        .of_draft(&api)?
        .0
        {
            versions.extend(version(state, environment, &id)?.map(|(hash, _)| (id, hash)));
        }
    }
    Ok(versions)
}

/// Returns the hash of the deployed version of a group, and who has deployed it.
pub fn version(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
) -> Result<Option<(String, String)>, AdminError> {
    let kind = AssetKind::SharedPolicyGroup;
    let Some((live, draft)) =
        query::live(state, environment, kind.name(), id)?.zip(kind.get(state, environment, id)?)
    else {
        return Ok(None);
    };
    // What a rollout publishes has the leader as its actor.
    let (owner, mut number, mut author) = (kind.owner(id), draft.value.deployed_number, live.actor);
    while let Some(deployment) = query::deployment(state, environment, &owner, number)? {
        if deployment.object_hash == live.value.object_hash && deployment.rollback_of == 0 {
            author = deployment.author;
            break;
        }
        number = number.saturating_sub(1);
    }
    Ok(Some((format!("{:x}", live.value.object_hash), author)))
}

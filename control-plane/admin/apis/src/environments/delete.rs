//! Prepares the write that deletes an environment.

use tidegate_control_admin_core::{
    AdminError, ENVIRONMENT_DEFAULT, PreparedWrite, asset_kinds::stored_kind, lookup, paging,
};
use tidegate_model::{ErrorCode, Kind, asset::AssetKind};
use tidegate_state::{
    Applications, Collection, EnvironmentId, ResourceKind, StateReader, op::DeleteEnvironment,
    query,
};
use tidegate_telemetry::clock::now_ms;

/// Adds the deletion of an empty environment to a write. Its memberships go with it.
pub(super) fn prepare(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    id: &EnvironmentId,
) -> Result<(), AdminError> {
    if id == ENVIRONMENT_DEFAULT {
        return Err(AdminError::precondition(
            ErrorCode::NotDeletable,
            format!("the environment {id} cannot be deleted"),
        ));
    }
    let left = contents(state, id)?;
    if !left.is_empty() {
        let message = format!(
            "environment {id:?} is not empty; delete or revoke first: {}",
            left.join(", ")
        );
        return Err(AdminError::precondition(
            ErrorCode::EnvironmentInUse,
            message,
        ));
    }
    write.require_revision(
        ResourceKind::Environment,
        EnvironmentId::NONE,
        id,
        lookup::environment(state, id)?.revision,
    );
    write
        .ops
        .push(DeleteEnvironment { id: id.to_owned() }.into());
    Ok(())
}

/// Names one example of each kind that an environment still has.
fn contents(state: &dyn StateReader, id: &EnvironmentId) -> Result<Vec<String>, AdminError> {
    let api = query::api_names(state, id, None, 1)?.items.pop();
    let mut left = Vec::from_iter(api.map(|(name, _)| format!("api {name:?}")));
    left.extend(example(state, id, Applications)?);
    for kind in AssetKind::ALL {
        left.extend(example(state, id, stored_kind(kind))?);
    }
    for kind in Kind::documents_with_manifests() {
        left.extend(example(state, id, lookup::documents(kind))?);
    }
    // Otherwise they would get the configuration of the next environment with this name.
    let (mut edge, mut token) = (None, None);
    paging::for_each(
        |after| query::identities(state, after, query::PAGE_MAX),
        |found| {
            if found.value.environment == *id && found.value.revoked_ms.is_none() {
                edge = Some(format!("edge {:?}", found.value.id));
            }
        },
    )?;
    paging::for_each(
        |after| query::tokens(state, after, query::PAGE_MAX),
        |found| {
            let is_usable = found.value.uses_left != Some(0)
                && found.value.expires_ms.is_none_or(|end| end > now_ms());
            if found.value.environment == *id && is_usable {
                token = Some(format!("join token {}", found.value.id));
            }
        },
    )?;
    Ok(left.into_iter().chain(edge).chain(token).collect())
}

fn example(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: impl Collection,
) -> Result<Option<String>, AdminError> {
    let first = kind.names(state, environment, None, 1)?.items.pop();
    Ok(first.map(|(name, _)| format!("{} {name:?}", kind.kind_name())))
}

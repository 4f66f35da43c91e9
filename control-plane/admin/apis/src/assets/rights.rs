//! Who may change an asset: a caller with the permission of its kind in the environment, and a role in the asset itself.

use std::collections::BTreeSet;

use tidegate_control_admin_core::{
    AdminError,
    asset_kinds::asset_kind,
    authorization,
    authorization::{Check, KindRules},
    environment_settings::EnvironmentSettings,
};
use tidegate_control_rights::{AccessError, Membership, Principal, Target};
use tidegate_model::access::{Action, Permission};
use tidegate_state::{
    ApiId, AssetKind, AssetRecord, AssetSharing, Collection as _, EnvironmentId, Op, ReadError,
    StateReader, key::Index, query,
};

/// The rules of the three kinds of assets.
pub struct AssetRules;

impl KindRules for AssetRules {
    fn authorize(&self, check: &mut Check<'_>, op: &Op) -> Result<(), AdminError> {
        match op {
            Op::PutAsset(op) => put_asset(check, &op.environment, &op.record),
            Op::DeployAsset(op) => deploy_asset(check, &op.environment, op.kind(), &op.id),
            Op::WithdrawAsset(op) => deploy_asset(check, &op.environment, op.kind(), &op.id),
            Op::DeleteAsset(op) => {
                change_asset(check, &op.environment, op.kind(), &op.id, Action::Delete)
            }
            _ => check.require_admin(),
        }
    }
}

pub(super) fn may_edit(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    asset: &AssetRecord,
) -> bool {
    let check = Check {
        state,
        principal,
        ops: &[],
        created: BTreeSet::new(),
    };
    !principal.is_viewer()
        && change_asset(&check, environment, asset.kind(), &asset.id, Action::Update).is_ok()
}

fn put_asset(
    check: &mut Check<'_>,
    environment: &EnvironmentId,
    record: &AssetRecord,
) -> Result<(), AdminError> {
    let (kind, id) = (record.kind(), &record.id);
    let action = check.put_action(kind, environment, id)?;
    if action == Action::Create {
        check.created.extend(Target::asset(kind, environment, id));
    }
    change_asset(check, environment, kind, id, action)
}

/// Deploying a shared policy group changes every API that runs it.
pub(crate) fn deploy_asset(
    check: &Check<'_>,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<(), AdminError> {
    change_asset(check, environment, kind, id, Action::Update)?;
    if running(check, environment, kind, id)?.is_empty()
        || !EnvironmentSettings::read(check.state, environment)?.requires_review()
    {
        return Ok(());
    }
    Err(in_use("an administrator of an environment with reviews"))
}

fn change_asset(
    check: &Check<'_>,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
    action: Action,
) -> Result<(), AdminError> {
    authorization::require_kind(check.principal, environment, asset_kind(kind), action)?;
    if let Some(role) = check
        .principal
        .rights(&Target::in_environment(environment))?
        .confined_by()
        .next()
    {
        let message = format!(
            "the role {role} confines you to sharding tags, and a {} reaches every edge",
            kind.name()
        );
        return Err(AccessError::Denied(message).into());
    }
    let (Some(target), Some(stored)) = (
        Target::asset(kind, environment, id),
        kind.get(check.state, environment, id)?,
    ) else {
        return Ok(());
    };
    if stored.value.sharing() != AssetSharing::Unspecified
        || Membership::primary_owner(check.state, &target)?.is_some()
    {
        return check.require(&target, Permission::Definition, action);
    }
    // It has no owner yet, so it belongs to those who depend on it.
    let apis = running(check, environment, kind, id)?;
    let all = (apis.len() == query::PAGE_MAX).then(|| Target::AllApis(environment.to_owned()));
    for target in apis
        .iter()
        .map(|api| Target::api(environment, &ApiId::unchecked(api)))
        .chain(all)
    {
        if !check
            .principal
            .may(&target, Permission::Definition, Action::Update)?
        {
            return Err(in_use("a caller who can edit all of them"));
        }
    }
    Ok(())
}

/// Returns the deployed APIs that run an asset; none for an administrator, whom they do not restrict.
fn running(
    check: &Check<'_>,
    environment: &EnvironmentId,
    kind: AssetKind,
    id: &str,
) -> Result<Vec<String>, ReadError> {
    if kind != AssetKind::SharedPolicyGroup
        || check
            .principal
            .rights(&Target::in_environment(environment))?
            .is_admin()
    {
        return Ok(Vec::new());
    }
    query::users_of_asset(
        check.state,
        Index::AssetLiveUse,
        environment,
        id,
        query::PAGE_MAX,
    )
}

fn in_use(who: &str) -> AdminError {
    AccessError::Denied(format!(
        "deployed APIs run this shared policy group, so only {who} may change it"
    ))
    .into()
}

//! Who may read, use and change shared policy groups and dictionaries. A change needs the permission of the kind in the
//! environment, and a role in the asset itself.

use tidegate_control_access::{AccessError, Membership, Principal, Target};
use tidegate_model::access::Action;
use tidegate_state::{
    AssetKind, AssetRecord, AssetSharing, Collection as _, ReadError, StateReader, key::Index,
    query,
};

use super::{kinds, operations::Check};
use crate::{AdminError, reviews};

/// Returns whether the caller's APIs may start to use an asset. They can reveal its content.
pub(crate) fn may_use(
    principal: &Principal<'_>,
    environment: &str,
    asset: &AssetRecord,
) -> Result<bool, ReadError> {
    Ok(asset.sharing() != AssetSharing::Members || is_member(principal, environment, asset)?)
}

/// Returns whether the caller finds an asset in a list.
pub(crate) fn may_list(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    asset: &AssetRecord,
) -> Result<bool, ReadError> {
    Ok(may_use(principal, environment, asset)? || may_read(state, principal, environment, asset)?)
}

/// Returns whether the caller may read the content of an asset.
pub(crate) fn may_read(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    asset: &AssetRecord,
) -> Result<bool, ReadError> {
    let has = |action| kinds::require(principal, environment, asset.kind().name(), action).is_ok();
    let is_group = asset.kind() == AssetKind::SharedPolicyGroup;
    // Every consumer has the permission to read groups, whose steps may hold the keys of backends.
    let is_author = !is_group
        || has(Action::Update)
        || principal.may(&Target::in_environment(environment), "API", Action::Create)?;
    if (asset.sharing() != AssetSharing::Members && has(Action::Read) && is_author)
        || is_member(principal, environment, asset)?
    {
        return Ok(true);
    }
    // Its steps are part of the APIs that use it, which their reviewers must be able to read.
    for uses in [Index::AssetUse, Index::AssetLiveUse]
        .into_iter()
        .filter(|_| is_group)
    {
        for api in query::users_of_asset(state, uses, environment, &asset.id, query::PAGE_MAX)? {
            if principal.may(
                &Target::api(environment, &api),
                "GATEWAY_DEFINITION",
                Action::Read,
            )? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

fn is_member(
    principal: &Principal<'_>,
    environment: &str,
    asset: &AssetRecord,
) -> Result<bool, ReadError> {
    let Some(target) = Target::asset(asset.kind(), environment, &asset.id) else {
        return Ok(false);
    };
    Ok(principal.may(&target, "GATEWAY_DEFINITION", Action::Read)?
        || !principal.roles(&target)?.is_empty())
}

impl Check<'_> {
    pub(super) fn put_asset(
        &mut self,
        environment: &str,
        record: &AssetRecord,
    ) -> Result<(), AdminError> {
        let (kind, id) = (record.kind(), &record.id);
        let action = self.put_action(kind, environment, id)?;
        if action == Action::Create {
            self.created.extend(Target::asset(kind, environment, id));
        }
        self.change_asset(environment, kind, id, action)
    }

    /// Deploying a shared policy group changes every API that runs it.
    pub(super) fn deploy_asset(
        &self,
        environment: &str,
        kind: AssetKind,
        id: &str,
    ) -> Result<(), AdminError> {
        self.change_asset(environment, kind, id, Action::Update)?;
        if self.running(environment, kind, id)?.is_empty()
            || !reviews::is_required(self.state, environment)?
        {
            return Ok(());
        }
        Err(in_use("an administrator of an environment with reviews"))
    }

    pub(super) fn change_asset(
        &self,
        environment: &str,
        kind: AssetKind,
        id: &str,
        action: Action,
    ) -> Result<(), AdminError> {
        kinds::require(self.principal, environment, kind.name(), action)?;
        if let Some(role) = self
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
            kind.get(self.state, environment, id)?,
        ) else {
            return Ok(());
        };
        if stored.value.sharing() != AssetSharing::Unspecified
            || Membership::primary_owner(self.state, &target)?.is_some()
        {
            return self.require(&target, "DEFINITION", action);
        }
        // It has no owner yet, so it belongs to those who depend on it.
        let apis = self.running(environment, kind, id)?;
        let all = (apis.len() == query::PAGE_MAX).then(|| Target::AllApis(environment.to_owned()));
        for target in apis
            .iter()
            .map(|api| Target::api(environment, api))
            .chain(all)
        {
            if !self.principal.may(&target, "DEFINITION", Action::Update)? {
                return Err(in_use("a caller who can edit all of them"));
            }
        }
        Ok(())
    }

    /// Returns the deployed APIs that run an asset; none for an administrator, whom they do not restrict.
    fn running(
        &self,
        environment: &str,
        kind: AssetKind,
        id: &str,
    ) -> Result<Vec<String>, ReadError> {
        if kind != AssetKind::SharedPolicyGroup
            || self
                .principal
                .rights(&Target::in_environment(environment))?
                .is_admin()
        {
            return Ok(Vec::new());
        }
        query::users_of_asset(
            self.state,
            Index::AssetLiveUse,
            environment,
            id,
            query::PAGE_MAX,
        )
    }
}

fn in_use(who: &str) -> AdminError {
    AccessError::Denied(format!(
        "deployed APIs run this shared policy group, so only {who} may change it"
    ))
    .into()
}

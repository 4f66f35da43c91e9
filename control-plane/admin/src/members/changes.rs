//! Prepares the writes that grant, remove and transfer memberships.
//!
//! Each checks the caller's rights before it looks up the member, so that errors reveal no user names.

use std::collections::BTreeSet;

use prost::Message as _;
use tidegate_control_access::{MEMBERSHIPS, Member, Membership, Principal, Target};
use tidegate_model::access::{OWNER, PRIMARY_OWNER, USER};
use tidegate_proto::admin::v1::{PutMemberRequest, RemoveMemberRequest, TransferOwnershipRequest};
use tidegate_state::{Collection as _, StateReader, level};

use super::names::{self, grantable_role};
use crate::{AdminError, PreparedWrite, resource::check_level};

/// Maximum roles of one member in one target.
pub(super) const ROLES_MAX: usize = 16;

/// The response is the membership.
pub(super) fn put(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    request: &PutMemberRequest,
) -> Result<PreparedWrite, AdminError> {
    let target = names::target(state, principal, request.target.as_ref())?;
    let member = names::member(request.member.as_ref())?;
    let roles = match (target.scope(), request.roles.as_slice()) {
        (None, _) if matches!(member, Member::Group(_)) => {
            return Err(AdminError::field(
                "member",
                "a user: groups do not contain groups",
            ));
        }
        (None, []) => Vec::new(),
        (None, _) => {
            return Err(AdminError::field(
                "roles",
                "none: the members of a group have its roles",
            ));
        }
        (Some(_), []) => vec![USER.to_owned()],
        (Some(_), roles) if roles.len() > ROLES_MAX => {
            return Err(AdminError::field("roles", &format!("at most {ROLES_MAX}")));
        }
        (Some(scope), roles) => roles
            .iter()
            .map(|role| grantable_role(state, scope, "roles", role))
            .collect::<Result<_, _>>()?,
    };
    let after = granted(principal, &target, member, roles)?;
    let before = Membership::get(state, &target, &after.member)?;
    principal.require_change(before.as_ref().map(|(before, _)| before), Some(&after))?;
    before
        .iter()
        .try_for_each(|(before, _)| keep_primary_owner(before))?;
    respond_with(state, &after, PreparedWrite::default())
}

pub(super) fn remove(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    request: &RemoveMemberRequest,
) -> Result<PreparedWrite, AdminError> {
    let target = names::target(state, principal, request.target.as_ref())?;
    let member = names::member(request.member.as_ref())?;
    let Some((before, revision)) = Membership::get(state, &target, &member)? else {
        principal.require_change(
            Some(&Membership::new(
                target,
                member.clone(),
                BTreeSet::<String>::new(),
            )),
            None,
        )?;
        return Err(AdminError::not_found("member", member.name()));
    };
    principal.require_change(Some(&before), None)?;
    keep_primary_owner(&before)?;
    Ok(PreparedWrite {
        preconditions: vec![MEMBERSHIPS.precondition("", &before.id(), revision)],
        ops: vec![MEMBERSHIPS.delete_op("", &before.id())],
        ..PreparedWrite::default()
    })
}

/// The response is the membership of the new owner.
pub(super) fn transfer(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    request: &TransferOwnershipRequest,
) -> Result<PreparedWrite, AdminError> {
    let target = names::target(state, principal, request.target.as_ref())?;
    let scope = target.scope().filter(|_| target.is_owned());
    let scope = scope.ok_or_else(|| AdminError::field("target", "an API or an application"))?;
    let role = Some(request.previous_owner_role.as_str()).filter(|role| !role.is_empty());
    let role = grantable_role(state, scope, "previous_owner_role", role.unwrap_or(OWNER))?;
    let after = granted(
        principal,
        &target,
        names::member(request.member.as_ref())?,
        [PRIMARY_OWNER],
    )?;
    principal.require_change(None, Some(&after))?;
    let mut write = PreparedWrite::default();
    // First, because only one membership at a time can have the owner's key.
    if let Some((previous, _)) =
        Membership::primary_owner(state, &target)?.filter(|(owner, _)| owner.member != after.member)
    {
        let mut demoted = granted(principal, &target, previous.member, [role])?;
        demoted.confined_by.extend(previous.confined_by);
        store(state, &mut write, &demoted)?;
    }
    respond_with(state, &after, write)
}

/// Returns a membership that the caller grants. It is confined as the caller is.
pub(super) fn granted(
    principal: &Principal<'_>,
    target: &Target,
    member: Member,
    roles: impl IntoIterator<Item = impl Into<String>>,
) -> Result<Membership, AdminError> {
    let confined_by = principal
        .rights(target)?
        .confined_by()
        .filter(|_| target.is_owned())
        .cloned()
        .collect();
    Ok(Membership {
        confined_by,
        ..Membership::new(target.clone(), member, roles)
    })
}

/// Adds a membership to a write, unless it is stored as it is.
pub(super) fn store(
    state: &dyn StateReader,
    write: &mut PreparedWrite,
    membership: &Membership,
) -> Result<(), AdminError> {
    check_level(state, "a membership", level::USERS)?;
    let (before, revision) =
        Membership::get(state, &membership.target, &membership.member)?.unzip();
    if before.as_ref() != Some(membership) {
        write.preconditions.push(MEMBERSHIPS.precondition(
            "",
            &membership.id(),
            revision.unwrap_or_default(),
        ));
        write.ops.push(membership.put_op());
    }
    Ok(())
}

/// Rejects the deletion of a user or group that is a primary owner.
pub(crate) fn require_no_ownership(
    state: &dyn StateReader,
    member: &Member,
) -> Result<(), AdminError> {
    Membership::all_of(state, member)?
        .iter()
        .try_for_each(keep_primary_owner)
}

fn keep_primary_owner(
    membership @ Membership { member, target, .. }: &Membership,
) -> Result<(), AdminError> {
    match membership.is_primary_owner() {
        true => Err(AdminError::precondition(
            "PRIMARY_OWNER",
            format!(
                "{} is the primary owner of {target}; transfer it first",
                member.name()
            ),
        )),
        false => Ok(()),
    }
}

fn respond_with(
    state: &dyn StateReader,
    membership: &Membership,
    mut write: PreparedWrite,
) -> Result<PreparedWrite, AdminError> {
    names::require_exists(state, &membership.member)?;
    store(state, &mut write, membership)?;
    Ok(PreparedWrite {
        response: names::render(state, membership)?.encode_to_vec().into(),
        ..write
    })
}

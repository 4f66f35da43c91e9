//! Converts between the targets, members and roles of messages and those that are stored.

use tidegate_control_admin_core::{
    AdminError, authorization,
    authorization::{require_api, require_application},
    environment, lookup,
};
use tidegate_control_rights::{
    Declaration, GROUPS, Member, Membership, Principal, Target, User, role,
};
use tidegate_model::{
    Violation,
    access::{MEMBER_NAME_BYTES_MAX, PRIMARY_OWNER, ROLE_NAME_BYTES_MAX, Scope, check_access_name},
    asset::AssetKind,
};
use tidegate_proto::admin::v1::{self as proto, MemberKind, MemberRef, TargetKind};
use tidegate_state::{Collection as _, EnvironmentId, StateReader, UserId, query};

/// Looks up a target. An API or application that the caller may not read is not found.
pub(super) fn target(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    named: Option<&proto::Target>,
) -> Result<Target, AdminError> {
    let named = named.cloned().unwrap_or_default();
    let environment = || {
        Ok::<_, AdminError>(
            lookup::environment(state, &environment(&named.environment)?)?
                .value
                .id,
        )
    };
    Ok(match named.kind() {
        TargetKind::Unspecified => {
            return Err(AdminError::field("target.kind", "a kind of target"));
        }
        TargetKind::Organization => Target::Organization,
        TargetKind::Environment => Target::Environment(environment()?),
        TargetKind::AllApis => Target::AllApis(environment()?),
        TargetKind::Group => {
            let id = named.id.to_lowercase();
            require_exists(state, &Member::Group(id.clone()))?;
            Target::Group(id)
        }
        TargetKind::Api => {
            let environment = environment()?;
            let id = lookup::api(state, &environment, &named.id)?.value.id;
            require_api(principal, &environment, &id, &named.id)?;
            Target::Api(environment, id)
        }
        TargetKind::Application => {
            let environment = environment()?;
            let id = lookup::application(state, &environment, &named.id)?
                .value
                .id;
            require_application(principal, &environment, &id, &named.id)?;
            Target::Application(environment, id)
        }
        TargetKind::SharedPolicyGroup | TargetKind::Dictionary => {
            let (kind, target): (_, fn(_, _) -> _) = match named.kind() {
                TargetKind::Dictionary => (AssetKind::Dictionary, Target::Dictionary),
                _ => (AssetKind::SharedPolicyGroup, Target::SharedPolicyGroup),
            };
            let environment = environment()?;
            let asset = lookup::asset(state, &environment, kind, &named.id)?.value;
            if !authorization::may_read_asset(state, principal, &environment, &asset)? {
                return Err(AdminError::not_found(kind.as_str(), &named.id));
            }
            target(environment, asset.id)
        }
    })
}

/// Parses a member, who need not exist.
pub(crate) fn member(named: Option<&MemberRef>) -> Result<Member, AdminError> {
    let named = named.cloned().unwrap_or_default();
    let name = named.name.to_lowercase();
    check_access_name("member.name", &name, MEMBER_NAME_BYTES_MAX)?;
    match named.kind() {
        MemberKind::User => Ok(Member::User(UserId::unchecked(name))),
        MemberKind::Group => Ok(Member::Group(name)),
        MemberKind::Unspecified | MemberKind::Administrator => {
            Err(AdminError::field("member.kind", "a user or a group"))
        }
    }
}

pub(crate) fn require_exists(state: &dyn StateReader, member: &Member) -> Result<(), AdminError> {
    let (kind, documents) = match member {
        Member::User(_) => ("user", tidegate_control_rights::USERS),
        Member::Group(_) => ("group", GROUPS),
    };
    lookup::check(kind, member.name())?;
    documents
        .get(state, EnvironmentId::NONE, member.name())?
        .map(drop)
        .ok_or_else(|| AdminError::not_found(kind, member.name()))
}

/// Returns the upper-case name of a role of `scope`. That of the primary owner can only be transferred.
pub fn grantable_role(
    state: &dyn StateReader,
    scope: Scope,
    field: &str,
    name: &str,
) -> Result<String, AdminError> {
    let name = name.to_uppercase();
    check_access_name(field, &name, ROLE_NAME_BYTES_MAX)?;
    let expected = match role(state, scope, &name)? {
        None => format!("a role of the scope {}", scope.name()),
        Some(_) if name == PRIMARY_OWNER => {
            "another role: transfer the ownership instead".to_owned()
        }
        Some(_) => return Ok(name),
    };
    Err(Violation::new(field, name, expected).into())
}

pub(super) fn render(
    state: &dyn StateReader,
    membership: &Membership,
) -> Result<proto::Membership, AdminError> {
    Ok(proto::Membership {
        target: Some(render_target(state, &membership.target)?),
        member: Some(render_member(state, &membership.member)?),
        roles: membership.roles.iter().cloned().collect(),
        confined_by: membership.confined_by.iter().cloned().collect(),
        is_mapped: membership.is_mapped,
        is_in_definition: membership.declared_in == Some(Declaration::Api),
    })
}

/// Returns the primary owner of an API or application.
pub fn render_owner(state: &dyn StateReader, target: &Target) -> Result<MemberRef, AdminError> {
    match Membership::primary_owner(state, target)? {
        Some((owner, _)) => render_member(state, &owner.member),
        None => Ok(MemberRef {
            kind: MemberKind::Administrator.into(),
            name: "administrator".to_owned(),
            display_name: String::new(),
        }),
    }
}

pub fn render_member(state: &dyn StateReader, member: &Member) -> Result<MemberRef, AdminError> {
    let (kind, user) = match member {
        Member::User(name) => (MemberKind::User, User::get(state, name)?),
        Member::Group(_) => (MemberKind::Group, None),
    };
    let display_name = user.map(|user| user.value.display_name).unwrap_or_default();
    Ok(MemberRef {
        kind: kind.into(),
        name: member.name().to_owned(),
        display_name,
    })
}

pub(crate) fn render_target(
    state: &dyn StateReader,
    target: &Target,
) -> Result<proto::Target, AdminError> {
    let (kind, name) = match target {
        Target::Organization => (TargetKind::Organization, None),
        Target::Environment(id) => (TargetKind::Environment, Some(id.to_string())),
        Target::AllApis(id) => (TargetKind::AllApis, Some(id.to_string())),
        Target::Group(id) => (TargetKind::Group, Some(id.clone())),
        Target::Api(environment, id) => (
            TargetKind::Api,
            query::api(state, environment, id)?.map(|api| api.value.name),
        ),
        Target::Application(environment, id) => (
            TargetKind::Application,
            query::application(state, environment, id)?.map(|found| found.value.name),
        ),
        Target::SharedPolicyGroup(..) => {
            (TargetKind::SharedPolicyGroup, asset_name(state, target)?)
        }
        Target::Dictionary(..) => (TargetKind::Dictionary, asset_name(state, target)?),
    };
    Ok(proto::Target {
        kind: kind.into(),
        environment: target.environment().to_string(),
        id: target.id().to_owned(),
        name: name.unwrap_or_default(),
    })
}

fn asset_name(state: &dyn StateReader, target: &Target) -> Result<Option<String>, AdminError> {
    let found = target
        .asset_kind()
        .map(|kind| kind.get(state, target.environment(), target.id()));
    Ok(found.transpose()?.flatten().map(|asset| asset.value.name))
}

/// Returns the names of the groups that are members.
pub fn groups_of(state: &dyn StateReader, target: &Target) -> Result<Vec<String>, AdminError> {
    let members = Membership::all_in(state, target)?
        .into_iter()
        .map(|membership| membership.member);
    Ok(members
        .filter(|member| matches!(member, Member::Group(_)))
        .map(|group| group.name().to_owned())
        .collect())
}

//! Prepares the write that makes the members of a target match a `Members` manifest.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
};

use tidegate_control_admin_core::{AdminError, PreparedWrite, lookup, registry::Registry};
use tidegate_control_rights::{Declaration, Manager, Member, Membership, Principal, Target};
use tidegate_model::{
    Notice, NoticeCode, Violation,
    access::{Action, MemberSpec, MembersSpec, MembersTarget, OWNER, PRIMARY_OWNER, Permission},
    asset::AssetKind,
};
use tidegate_state::{EnvironmentId, StateReader, Table, UserId};

use super::{changes, gateway_controller, names, service::require_listable};

/// What a manifest changes.
#[derive(Debug, Default)]
pub struct Declared {
    /// `None` if the manifest is for another environment.
    pub target: Option<Target>,
    pub write: PreparedWrite,
    /// The lines of a diff, without those of `unlisted`.
    pub changes: Vec<String>,
    /// The memberships that pruning removes.
    pub unlisted: Vec<Membership>,
    pub notices: Vec<Notice>,
}

impl Declared {
    fn for_other_environment(other: impl Display) -> Self {
        let message = format!("not applied, because these are the members in {other}");
        let notice = Notice::new(NoticeCode::OtherEnvironment, "environment", message);
        Self {
            notices: vec![notice],
            ..Self::default()
        }
    }
}

/// A `Members` manifest in a request.
#[derive(Clone, Copy)]
pub struct MembersManifest<'a> {
    pub name: &'a str,
    pub spec: &'a MembersSpec,
    pub manager: Option<&'a Manager>,
    /// Whether the members that something else has added are removed too.
    pub prunes: bool,
}

impl MembersManifest<'_> {
    fn declaration(self) -> Declaration {
        Declaration::Members {
            name: self.name.to_owned(),
            manager: self.manager.cloned(),
        }
    }
}

/// Returns the memberships that `manager` has granted in other targets than `described`, so by manifests that were
/// removed. A primary owner and a Gateway API controller stay, as they do when a manifest omits them.
pub fn of_removed_manifests(
    state: &dyn StateReader,
    manager: &Manager,
    described: &BTreeSet<Target>,
) -> Result<Vec<Membership>, AdminError> {
    let mut granted = Membership::all_managed_by(state, manager)?;
    granted.retain(|held| {
        !described.contains(&held.target)
            && !held.is_primary_owner()
            && gateway_controller::controller_role(held).is_none()
    });
    Ok(granted)
}

/// Returns a stored membership as one that `declaration` grants, unless it stays with the document that grants it
/// already, or the caller may not change it.
pub fn adopted(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    registry: Registry,
    membership: &Membership,
    declaration: &Declaration,
) -> Result<Option<Membership>, AdminError> {
    let earlier = membership.declared_in.as_ref();
    if earlier.is_some_and(|earlier| !declaration.succeeds(earlier)) || membership.is_mapped {
        return Ok(None);
    }
    let adopted = Membership {
        declared_in: Some(declaration.clone()),
        ..membership.clone()
    };
    let is_allowed = registry.allows(state, principal, adopted.put_op())?;
    Ok(is_allowed.then_some(adopted))
}

/// Describes a membership in a diff.
pub fn line(Membership { member, roles, .. }: &Membership) -> String {
    format!("{member} {}", Vec::from_iter(roles.clone()).join(", "))
        .trim_end()
        .to_owned()
}

/// `stored` is the state before the request, and `state` has what the request has done so far.
pub fn declare(
    (stored, state): (&dyn StateReader, &dyn StateReader),
    principal: &Principal<'_>,
    registry: Registry,
    environment: &EnvironmentId,
    manifest: MembersManifest<'_>,
) -> Result<Declared, AdminError> {
    let MembersManifest { spec, prunes, .. } = manifest;
    if let Some(other) = spec
        .environment
        .as_ref()
        .filter(|other| *other != environment)
    {
        return Ok(Declared::for_other_environment(other));
    }
    let target = find(state, environment, &spec.target)?;
    require_visible(stored, principal, &target)?;
    let before: BTreeMap<_, _> = Membership::all_in(state, &target)?
        .into_iter()
        .map(|one| (one.member.clone(), one))
        .collect();
    let mut wanted = all_listed(state, principal, &target, spec, &before)?;
    let declaration = manifest.declaration();
    for membership in wanted.values_mut() {
        if before.get(&membership.member) != Some(membership) {
            membership.declared_in = Some(declaration.clone());
        } else if let Some(adopted) =
            adopted(stored, principal, registry, membership, &declaration)?
        {
            *membership = adopted;
        }
    }
    let mut declared = Declared {
        notices: gateway_controller::keep(&before, &mut wanted, prunes),
        ..Declared::default()
    };
    let previous = before.values().find(|one| one.is_primary_owner());
    // A primary owner stays until another is listed.
    if let Some(previous) = previous.filter(|_| !wanted.values().any(Membership::is_primary_owner))
    {
        wanted.insert(previous.member.clone(), previous.clone());
    }
    for extra in before.values().filter(|held| !held.is_mapped) {
        if wanted.contains_key(&extra.member) {
            continue;
        }
        if extra.declared_in.as_ref().and_then(Declaration::manifest) == Some(manifest.name) {
            changes::delete(state, &mut declared.write, extra)?;
            declared.changes.push(format!("-{}", line(extra)));
            continue;
        }
        declared.unlisted.push(extra.clone());
        if prunes {
            changes::delete(state, &mut declared.write, extra)?;
            continue;
        }
        let message = format!("{} is a member too", extra.member);
        let notice = Notice::new(NoticeCode::UnlistedMember, "members", message);
        declared.notices.push(notice);
        if extra.is_primary_owner() {
            let demoted = changes::granted(principal, &target, extra.member.clone(), [OWNER])?;
            wanted.insert(extra.member.clone(), demoted);
        }
    }
    store_changed(state, &before, &wanted, &mut declared)?;
    Ok(Declared {
        target: Some(target),
        ..declared
    })
}

fn store_changed(
    state: &dyn StateReader,
    before: &BTreeMap<Member, Membership>,
    wanted: &BTreeMap<Member, Membership>,
    declared: &mut Declared,
) -> Result<(), AdminError> {
    let mut changed: Vec<_> = wanted
        .values()
        .filter(|one| before.get(&one.member) != Some(one))
        .collect();
    // Only one membership at a time can have the owner's key.
    changed.sort_by_key(|one| one.is_primary_owner());
    for membership in changed {
        changes::store(state, &mut declared.write, membership)?;
        let before = before.get(&membership.member);
        if before.is_some_and(|before| !before.is_mapped && before.roles == membership.roles) {
            continue;
        }
        let removal = before.map(|before| format!("-{}", line(before)));
        declared.changes.extend(removal);
        declared.changes.push(format!("+{}", line(membership)));
    }
    Ok(())
}

/// Requires the right to list the members of `target`. The caller owns what the request creates.
fn require_visible(
    stored: &dyn StateReader,
    principal: &Principal<'_>,
    target: &Target,
) -> Result<(), AdminError> {
    if target.is_owned() {
        if stored
            .get(Table::Resource, &target.resource_key())?
            .is_none()
        {
            return Ok(());
        }
        if !principal.may(target, Permission::Definition, Action::Read)? {
            return Err(AdminError::field(
                "target",
                "an object that you are a member of",
            ));
        }
    }
    require_listable(principal, target)
}

fn all_listed(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    target: &Target,
    spec: &MembersSpec,
    before: &BTreeMap<Member, Membership>,
) -> Result<BTreeMap<Member, Membership>, AdminError> {
    let mut wanted = BTreeMap::new();
    for (index, entry) in spec.members.iter().enumerate() {
        let location = format!("members[{index}]");
        let membership =
            listed(state, principal, target, entry, before).map_err(|error| error.at(&location))?;
        if wanted
            .insert(membership.member.clone(), membership)
            .is_some()
        {
            return Err(
                Violation::new(location, &entry.name, "a member who is listed once").into(),
            );
        }
    }
    let owners = wanted.values().filter(|one| one.is_primary_owner()).count();
    if owners > 1 {
        return Err(Violation::new("members", owners, "at most one PRIMARY_OWNER").into());
    }
    Ok(wanted)
}

/// Returns the membership of one entry: the stored one, if that has its roles.
fn listed(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    target: &Target,
    entry: &MemberSpec,
    before: &BTreeMap<Member, Membership>,
) -> Result<Membership, AdminError> {
    let member = if entry.is_group {
        Member::Group(entry.name.to_lowercase())
    } else {
        Member::User(UserId::unchecked(entry.name.to_lowercase()))
    };
    names::require_exists(state, &member)?;
    let is_owner = target.is_owned()
        && entry
            .roles
            .iter()
            .any(|role| role.eq_ignore_ascii_case(PRIMARY_OWNER));
    let roles = if is_owner {
        vec![PRIMARY_OWNER.to_owned()]
    } else {
        changes::roles_in(state, target, &member, &entry.roles)?
    };
    match before.get(&member) {
        Some(same) if !same.is_mapped && same.roles == roles.iter().cloned().collect() => {
            Ok(same.clone())
        }
        _ if is_owner => changes::ownership(principal, target, member),
        _ => changes::granted(principal, target, member, roles),
    }
}

fn find(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    named: &MembersTarget,
) -> Result<Target, AdminError> {
    let asset = |kind: AssetKind, name| {
        Ok::<_, AdminError>(lookup::asset(state, environment, kind, name)?.value.id)
    };
    let own = environment.to_owned();
    Ok(match named {
        MembersTarget::Organization => Target::Organization,
        MembersTarget::Environment => Target::Environment(own),
        MembersTarget::AllApis => Target::AllApis(own),
        MembersTarget::Group(name) => {
            names::require_exists(state, &Member::Group(name.to_lowercase()))?;
            Target::Group(name.to_lowercase())
        }
        MembersTarget::Api(name) => {
            Target::Api(own, lookup::api(state, environment, name)?.value.id)
        }
        MembersTarget::Application(name) => {
            Target::Application(own, lookup::application(state, environment, name)?.value.id)
        }
        MembersTarget::SharedPolicyGroup(name) => {
            Target::SharedPolicyGroup(own, asset(AssetKind::SharedPolicyGroup, name)?)
        }
        MembersTarget::Dictionary(name) => {
            Target::Dictionary(own, asset(AssetKind::Dictionary, name)?)
        }
    })
}

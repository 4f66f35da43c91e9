//! Applies the `members` and `groups` of an API definition.
//!
//! An entry whose user or group exists becomes a membership, and is not stored in the draft.
//! Other entries stay there, so that nothing is lost. A manifest also ends the memberships that it has granted
//! and no longer lists.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_control_admin_apis::isolation;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, definition::text, registry::Registry,
};
use tidegate_control_admin_users::{members, members::grantable_role};
use tidegate_control_rights::{
    Declaration, GROUPS, Member, Membership, Principal, Target, User, decode,
};
use tidegate_model::{
    Notice, NoticeCode,
    access::{
        Action, MEMBER_NAME_BYTES_MAX, OWNER, PRIMARY_OWNER, Permission, ROLES_MAX, Scope, USER,
        check_access_name, default_api_role,
    },
};
use tidegate_state::{Collection as _, EnvironmentId, StateReader, UserId};

/// The memberships that one definition asks for.
#[derive(Debug, Default)]
pub(crate) struct Import {
    users: BTreeMap<String, BTreeSet<String>>,
    /// With the role of a new membership.
    groups: BTreeMap<String, String>,
    /// Those of the API that the definition is promoted from.
    copied: Vec<Membership>,
    /// `None` for a document that only adds members, as an import of Gravitee does.
    pub manifest: Option<Manifest>,
    pub notices: Vec<Notice>,
}

/// What a manifest says about the members of its API.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Manifest {
    /// An export describes memberships that were granted elsewhere, and may omit its lists.
    is_export: bool,
    lists_users: bool,
    lists_groups: bool,
}

impl Manifest {
    pub(crate) fn new(document: &Value, is_export: bool) -> Self {
        let lists = |field| !is_export || document.get(field).is_some();
        Self {
            is_export,
            lists_users: lists("members"),
            lists_groups: lists("groups"),
        }
    }
}

impl Import {
    /// Takes the entries that can be applied out of `document`, which replaces `before`.
    pub(crate) fn take(
        state: &dyn StateReader,
        document: &mut Value,
        before: Option<&Value>,
    ) -> Result<Self, AdminError> {
        let mut import = Self::default();
        let members = take_entries(document, "members", before, |entry| {
            import.add_user(state, entry)
        })?;
        let groups = take_entries(document, "groups", before, |entry| {
            import.add_group(state, entry)
        })?;
        for (field, count, what) in [
            ("members", members, "user or role"),
            ("groups", groups, "group"),
        ] {
            if count > 0 {
                let message =
                    format!("{count} not applied, because the {what} does not exist here");
                import
                    .notices
                    .push(Notice::new(NoticeCode::UnknownMember, field, message));
            }
        }
        Ok(import)
    }

    /// Gives a promoted API the current members of its `original` that it lacks. `copy` is the API, if it exists; a new one
    /// gets the primary owner too.
    pub(crate) fn copy_from(
        &mut self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        registry: Registry,
        original: &Target,
        (environment, copy): (&EnvironmentId, Option<&Target>),
    ) -> Result<(), AdminError> {
        let is_admin = principal
            .rights(&Target::in_environment(environment))?
            .is_admin();
        // The deployed definition may list members who have been removed since.
        self.users.clear();
        self.groups.clear();
        for mut membership in Membership::all_in(state, original)? {
            if let Some(copy) = copy {
                if Membership::get(state, copy, &membership.member)?.is_some() {
                    continue;
                }
                if membership.roles.remove(PRIMARY_OWNER) {
                    membership.roles.insert(OWNER.to_owned());
                    membership.is_received = false;
                }
                if !registry.allows(
                    state,
                    principal,
                    moved(principal, &membership, copy)?.put_op(),
                )? {
                    let message = format!(
                        "{} is not added, because you may not grant their roles here",
                        membership.member
                    );
                    self.notices
                        .push(Notice::new(NoticeCode::MemberNotCopied, "members", message));
                    continue;
                }
            }
            // An administrator of the original's environment can give it to any group.
            if membership.is_primary_owner()
                && matches!(membership.member, Member::Group(_))
                && !is_admin
                && !principal.is(&membership.member)
            {
                membership.is_received = true;
                self.notices
                    .push(isolation::unconfirmed_owner(&membership.member));
            }
            self.copied.push(membership);
        }
        Ok(())
    }

    fn add_user(&mut self, state: &dyn StateReader, entry: &Value) -> Result<bool, AdminError> {
        let Some(name) = entry_name(entry) else {
            return Ok(false);
        };
        let roles = role_names(entry).map(|role| api_role(state, role));
        let roles = roles.collect::<Result<Option<BTreeSet<_>>, _>>()?;
        let (Some(roles), Some(_)) = (roles, User::get(state, &UserId::unchecked(&name))?) else {
            return Ok(false);
        };
        self.users.entry(name).or_default().extend(roles);
        Ok(true)
    }

    fn add_group(&mut self, state: &dyn StateReader, entry: &Value) -> Result<bool, AdminError> {
        let Some(group) = entry_name(entry).map_or(Ok(None), |name| {
            GROUPS.get(state, EnvironmentId::NONE, &name)
        })?
        else {
            return Ok(false);
        };
        let role = api_role(state, &default_api_role(&decode(&group.value)?))?;
        self.groups
            .insert(group.value.id, role.unwrap_or_else(|| USER.to_owned()));
        Ok(true)
    }

    /// Adds the memberships to a write, after the API. Returns a line for each that changes.
    pub(crate) fn apply(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        registry: Registry,
        (api, is_new): (&Target, bool),
        write: &mut PreparedWrite,
    ) -> Result<Vec<String>, AdminError> {
        let mut changed = self.remove_unlisted(state, principal, api, write)?;
        for original in &self.copied {
            members::store(state, write, &moved(principal, original, api)?)?;
            changed.push(becomes(original));
        }
        if self.users.is_empty() && self.groups.is_empty() {
            return Ok(changed);
        }
        let user = |name: &str| Member::User(UserId::unchecked(name));
        let mut wanted = Vec::new();
        // Only an administrator can make someone else the owner, and only if the API has none.
        let listed = self
            .users
            .iter()
            .find(|(_, roles)| roles.contains(PRIMARY_OWNER))
            .map(|(name, _)| name.as_str());
        let owner = match (Membership::primary_owner(state, api)?, listed) {
            (Some((owner, _)), _) => Some(owner.member),
            (None, Some(name)) if self.copied.is_empty() && principal.rights(api)?.is_admin() => {
                wanted.push((user(name), BTreeSet::from([PRIMARY_OWNER])));
                Some(user(name))
            }
            (None, _) => principal
                .name()
                .filter(|_| is_new)
                .cloned()
                .map(Member::User),
        };
        for (name, roles) in self
            .users
            .iter()
            .filter(|(name, _)| owner != Some(user(name)))
        {
            let roles = roles
                .iter()
                .map(|role| if role == PRIMARY_OWNER { OWNER } else { role });
            wanted.push((user(name), roles.collect()));
        }
        wanted.extend(
            self.groups
                .iter()
                .map(|(name, role)| (Member::Group(name.clone()), BTreeSet::from([role.as_str()]))),
        );
        for (member, roles) in wanted {
            if roles.len() > ROLES_MAX {
                return Err(AdminError::field(
                    "members",
                    &format!("at most {ROLES_MAX} roles for {}", member.name()),
                ));
            }
            let after = members::granted(principal, api, member, roles)?;
            changed.extend(self.grant(state, principal, registry, after, write)?);
        }
        Ok(changed)
    }

    /// Returns a line if the member or its roles are new.
    fn grant(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        registry: Registry,
        mut after: Membership,
        write: &mut PreparedWrite,
    ) -> Result<Option<String>, AdminError> {
        // A definition does not state the role of a group.
        let is_group = matches!(after.member, Member::Group(_));
        let kept = Membership::get(state, &after.target, &after.member)?
            .filter(|(before, _)| is_group || before.roles == after.roles);
        let Some((kept, _)) = kept else {
            after.declared_in = self.manifest.map(|_| Declaration::Api);
            members::store(state, write, &after)?;
            return Ok(Some(becomes(&after)));
        };
        if self.manifest.is_some_and(|manifest| !manifest.is_export)
            && let Some(adopted) =
                members::adopted(state, principal, registry, &kept, &Declaration::Api)?
        {
            members::store(state, write, &adopted)?;
        }
        Ok(None)
    }

    /// Ends the memberships that the manifest has granted and no longer lists. Returns a line for each.
    fn remove_unlisted(
        &self,
        state: &dyn StateReader,
        principal: &Principal<'_>,
        api: &Target,
        write: &mut PreparedWrite,
    ) -> Result<Vec<String>, AdminError> {
        let Some(manifest) = self.manifest else {
            return Ok(Vec::new());
        };
        let mut removed = Vec::new();
        for held in Membership::all_in(state, api)? {
            let is_unlisted = match &held.member {
                Member::User(name) => {
                    manifest.lists_users && !self.users.contains_key(name.as_str())
                }
                Member::Group(name) => manifest.lists_groups && !self.groups.contains_key(name),
            };
            // The exports of a caller who may not list members have no users.
            if is_unlisted
                && held.declared_in == Some(Declaration::Api)
                && !held.is_primary_owner()
                && principal.may(api, Permission::Member, Action::Read)?
            {
                members::delete(state, write, &held)?;
                removed.push(format!("{} is no longer a member", held.member));
            }
        }
        Ok(removed)
    }
}

/// Returns a membership as the caller grants it in another API.
fn moved(
    principal: &Principal<'_>,
    original: &Membership,
    api: &Target,
) -> Result<Membership, AdminError> {
    let mut copy = members::granted(principal, api, original.member.clone(), &original.roles)?;
    copy.confined_by
        .extend(original.confined_by.iter().cloned());
    Ok(Membership {
        is_received: original.is_received,
        ..copy
    })
}

fn becomes(Membership { member, roles, .. }: &Membership) -> String {
    format!(
        "{member} becomes {}",
        Vec::from_iter(roles.clone()).join(", ")
    )
}

/// Removes the entries of a list for which `takes` returns true. Returns how many remain.
fn take_entries(
    document: &mut Value,
    field: &str,
    before: Option<&Value>,
    mut takes: impl FnMut(&Value) -> Result<bool, AdminError>,
) -> Result<usize, AdminError> {
    let Some(entries) = document
        .get_mut(field)
        .and_then(Value::as_array_mut)
        .filter(|entries| !entries.is_empty())
    else {
        return Ok(0);
    };
    for entry in std::mem::take(entries) {
        if !takes(&entry)? {
            entries.push(entry);
        }
    }
    let remaining = entries.len();
    // Applying an export must leave the draft as it is, with an empty list or without one.
    if remaining == 0 && before.and_then(|before| before.get(field)) != document.get(field) {
        document
            .as_object_mut()
            .map(|fields| fields.shift_remove(field));
    }
    Ok(remaining)
}

/// Returns the lower-case name in an entry: a group's name, `sourceId` as in Gravitee's v2 exports
/// and GKO, or `id` as in its v4 exports.
pub(crate) fn entry_name(entry: &Value) -> Option<String> {
    let name = entry
        .as_str()
        .or_else(|| text(entry, "sourceId"))
        .or_else(|| text(entry, "id"))?
        .to_lowercase();
    check_access_name("", &name, MEMBER_NAME_BYTES_MAX)
        .ok()
        .map(|()| name)
}

/// Returns `role`, or the names in `roles`; the default role if there are none.
fn role_names(entry: &Value) -> impl Iterator<Item = &str> {
    let listed = entry
        .get("roles")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    let mut names = listed
        .filter_map(|role| role.as_str().or_else(|| text(role, "name")))
        .chain(text(entry, "role"))
        .peekable();
    let default = names.peek().is_none().then_some(USER);
    names.chain(default)
}

/// Returns the API role with this name, which has the prefix `API_` in v2 exports.
fn api_role(state: &dyn StateReader, name: &str) -> Result<Option<String>, AdminError> {
    let name = name.to_uppercase();
    for name in [Some(name.as_str()), name.strip_prefix("API_")]
        .into_iter()
        .flatten()
    {
        match grantable_role(state, Scope::Api, "role", name) {
            _ if name == PRIMARY_OWNER => return Ok(Some(name.to_owned())),
            Err(AdminError::Invalid(_)) => {}
            found => return found.map(Some),
        }
    }
    Ok(None)
}

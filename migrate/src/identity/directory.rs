//! Maps the references of APIs and applications to users, groups and roles.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use tidegate_migration_item::{Grant, ItemKey, ItemKind, Party, RoleRef};
use tidegate_model::access::{PRIMARY_OWNER, Scope};

use super::{Mapped, exclusions::Withheld, groups::Groups, roles::Roles};
use crate::{
    output::Output,
    source::{Access, Installation, MemberId},
};

/// The roles of each user or group in one object.
type Members = BTreeMap<ItemKey, Vec<RoleRef>>;

/// What Gravitee's users, groups and roles are here.
#[derive(Debug, Default)]
pub(crate) struct Directory {
    roles: Roles,
    groups: Groups,
    withheld: Withheld,
    /// The IDs of all users, read or not; `None` if their list is incomplete.
    users: Option<BTreeSet<String>>,
}

impl Directory {
    pub(super) fn new(
        source: &Installation,
        roles: Roles,
        groups: Groups,
        withheld: Withheld,
    ) -> Self {
        let read = source.users.iter().map(|user| Some(user.id.clone()));
        let unread = source
            .unread
            .iter()
            .filter(|unread| unread.kind == ItemKind::User);
        Self {
            roles,
            groups,
            withheld,
            users: read.chain(unread.map(|unread| unread.id.clone())).collect(),
        }
    }

    /// Returns the group with this ID, or else all groups with this name. The result is empty if it could be incomplete.
    pub(crate) fn groups(&self, id_or_name: &str) -> Vec<Mapped> {
        match (
            self.groups.by_id.get(id_or_name),
            self.groups.by_name.get(id_or_name),
        ) {
            (Some(found), _) => vec![found.group.clone()],
            // An unread group may have the same name.
            (None, Some(named)) if self.groups.unread.is_empty() => named.clone(),
            (None, _) => Vec::new(),
        }
    }

    /// Returns the groups that a rule must exclude together with `group`.
    pub(crate) fn subgroups(&self, group: &Mapped) -> Vec<Mapped> {
        let found = group
            .key
            .as_ref()
            .and_then(|key| self.groups.subgroups.get(&key.id));
        found.cloned().unwrap_or_default()
    }

    /// Returns the groups that a page of an API must exclude together with a role, because logins give it through them.
    pub(crate) fn role_sources(&self, api_id: &str, role_id: &str) -> Vec<Mapped> {
        let key = [api_id, role_id].map(str::to_owned);
        let ids = self.groups.role_sources.get(&key).into_iter().flatten();
        ids.flat_map(|id| self.groups(id)).collect()
    }

    /// Returns the API role with this ID.
    pub(crate) fn role(&self, id: &str) -> Option<Mapped> {
        self.roles.api_roles.get(id).cloned()
    }

    /// Returns the memberships in an API or application, and reports those that it leaves out.
    pub(crate) fn grants(&self, object: &ItemKey, access: &Access, out: &mut Output) -> Vec<Grant> {
        let scope = match object.kind {
            ItemKind::Application => Scope::Application,
            _ => Scope::Api,
        };
        let mut members = self.user_members(object, scope, access, out);
        members.extend(self.group_members(object, scope, access, out));
        if access.owner.is_some() && !members.values().any(|roles| *roles == ownership()) {
            let message = "its primary owner cannot be mapped, so the administrators own it; name an owner with `tidegate member transfer`";
            out.differs(object, "no-primary-owner", "primaryOwner", message);
        }
        members
            .into_iter()
            .filter(|(_, roles)| !roles.is_empty())
            .map(|(key, roles)| Grant::new(Party::Item(key), roles))
            .collect()
    }

    fn user_members(
        &self,
        object: &ItemKey,
        scope: Scope,
        access: &Access,
        out: &mut Output,
    ) -> Members {
        let mut members = Members::new();
        for member in &access.members {
            // Gravitee gives the users of a group nothing for the group's own membership.
            if let MemberId::User(id) = &member.id {
                members.insert(
                    ItemKey::new(ItemKind::User, id),
                    self.roles.map(object, scope, &member.roles, out),
                );
            }
        }
        if let Some(MemberId::User(id)) = &access.owner {
            members.insert(ItemKey::new(ItemKind::User, id), ownership());
        }
        members.retain(|user, _| {
            let exists = self.users.as_ref().is_none_or(|all| all.contains(&user.id));
            if !exists {
                let message =
                    format!("{user} is left out, because Gravitee does not list that user");
                out.differs(object, "unknown-member", "members", message);
            }
            exists
        });
        members
    }

    fn group_members(
        &self,
        object: &ItemKey,
        scope: Scope,
        access: &Access,
        out: &mut Output,
    ) -> Members {
        let mut members = Members::new();
        for id in &access.group_ids {
            let Some(group) = self.groups.by_id.get(id) else {
                if self.groups.unread.contains(id) {
                    let message = format!(
                        "group {id} has no role, because its members could not be read; run again"
                    );
                    out.needs_work(object, "unread-group", "groups", message);
                } else {
                    let message = format!(
                        "group {id} is left out, because Gravitee does not list that group"
                    );
                    out.differs(object, "unknown-member", "groups", message);
                }
                continue;
            };
            let is_owner = matches!(&access.owner, Some(MemberId::Group(owner)) if owner == id);
            for holder in group.holders.iter().filter(|holder| holder.scope == scope) {
                if self
                    .withheld
                    .contains(&[&object.id, id, &holder.role].map(String::clone))
                {
                    continue;
                }
                let roles = match holder.role.as_str() {
                    PRIMARY_OWNER if is_owner => ownership(),
                    // In an API that the group does not own, Gravitee gives these members its default role.
                    PRIMARY_OWNER if scope == Scope::Api => {
                        self.roles
                            .map(object, scope, group.default_api_role.as_slice(), out)
                    }
                    _ => self
                        .roles
                        .map(object, scope, slice::from_ref(&holder.role), out),
                };
                members.insert(holder.key.clone(), roles);
            }
        }
        members
    }
}

fn ownership() -> Vec<RoleRef> {
    vec![RoleRef::BuiltIn(PRIMARY_OWNER.to_owned())]
}

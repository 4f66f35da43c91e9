//! Maps each role to a built-in role that allows the same, or else to a custom role.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use tidegate_migration_item::{Body, Item, ItemKey, ItemKind, RoleBody, RoleRef};
use tidegate_model::access::{
    self, ADMIN, Action, OWNER, PRIMARY_OWNER, Permission, ROLES_MAX, Scope, USER, built_in_role,
    built_in_roles,
};

use super::{Mapped, page_rules};
use crate::{
    names::Names,
    output::Output,
    source::{Installation, Role},
};

/// Gravitee's other scopes are about integrations and the management of a group.
const SCOPES: [Scope; 4] = [
    Scope::Organization,
    Scope::Environment,
    Scope::Api,
    Scope::Application,
];

/// What Gravitee's roles are here.
#[derive(Debug, Default)]
pub(super) struct Roles {
    /// By scope and name.
    by_name: BTreeMap<(&'static str, String), RoleRef>,
    /// What each role allows in Gravitee, by scope and name.
    permissions: BTreeMap<(&'static str, String), BTreeMap<String, String>>,
    /// The roles of APIs, by ID.
    pub api_roles: BTreeMap<String, Mapped>,
}

impl Roles {
    /// Returns whether a role has a permission in Gravitee.
    pub(super) fn allows(
        &self,
        scope: Scope,
        name: &str,
        permission: Permission,
        action: Action,
    ) -> bool {
        self.permissions
            .get(&(scope.name(), name.to_owned()))
            .and_then(|all| all.get(permission.into_str()))
            .is_some_and(|letters| letters.contains(action.letter()))
    }

    /// Returns the API role of this name, unless it is that of a primary owner.
    pub(super) fn of_api_member(&self, name: &str) -> Option<RoleRef> {
        let role = self.by_name.get(&(Scope::Api.name(), name.to_owned()));
        role.filter(|_| name != PRIMARY_OWNER).cloned()
    }

    /// Maps the roles of a member who is not the primary owner. Reports on `object` those that it leaves out.
    pub(super) fn map(
        &self,
        object: &ItemKey,
        scope: Scope,
        names: &[String],
        out: &mut Output,
    ) -> Vec<RoleRef> {
        let mut roles = BTreeSet::new();
        for name in names {
            let role = match self.by_name.get(&(scope.name(), name.clone())) {
                // Only one member can have it here. OWNER allows nothing more.
                Some(RoleRef::BuiltIn(role)) if role == PRIMARY_OWNER => {
                    RoleRef::BuiltIn(OWNER.to_owned())
                }
                Some(role) => role.clone(),
                None => {
                    let message = format!(
                        "the role {name:?} is not granted, because Gravitee does not list it; run again"
                    );
                    out.needs_work(object, "unknown-role", "roles", message);
                    continue;
                }
            };
            roles.insert(role);
        }
        if roles.len() > ROLES_MAX {
            let message = format!(
                "a member gets only {ROLES_MAX} of {} roles; combine them in Gravitee",
                roles.len()
            );
            out.needs_work(object, "too-many-roles", "roles", message);
        }
        roles.into_iter().take(ROLES_MAX).collect()
    }
}

/// Adds an item for each role that is not built in.
pub(super) fn translate(source: &Installation, names: &mut Names, out: &mut Output) -> Roles {
    let in_pages = page_rules::references(source);
    let mut uses = BTreeMap::<&str, usize>::new();
    let built_in_names = built_in_roles().iter().map(|role| role.name.as_str());
    for name in source
        .roles
        .iter()
        .map(|role| role.name.as_str())
        .chain(built_in_names)
    {
        *uses.entry(name).or_default() += 1;
    }
    let mut roles = Roles::default();
    for role in &source.roles {
        let Some(scope) = SCOPES.into_iter().find(|scope| scope.name() == role.scope) else {
            continue;
        };
        let key = ItemKey::new(ItemKind::Role, &role.id);
        let body = body(&key, role, scope, out);
        roles
            .permissions
            .insert((scope.name(), role.name.clone()), body.permissions.clone());
        // A page's rule for USER would also match the environment's role of that name, which every consumer has.
        let is_ambiguous =
            scope == Scope::Api && role.name == USER && in_pages.contains(role.id.as_str());
        let mapped =
            if is_built_in(role, scope, &body) && !is_ambiguous && !names.was_assigned(&key) {
                Mapped {
                    key: None,
                    name: role.name.clone(),
                }
            } else {
                // All scopes share the names of custom roles.
                let wanted = match uses.get(role.name.as_str()) {
                    Some(1) => role.name.clone(),
                    _ => format!("{}_{}", role.scope, role.name),
                };
                let name = names.assign(&key, &wanted, out);
                report_custom(&key, role, scope, &name, out);
                out.items.push(Item {
                    key: key.clone(),
                    name: name.clone(),
                    needs: Vec::new(),
                    grants: Vec::new(),
                    body: Body::Role(body),
                });
                Mapped {
                    key: Some(key),
                    name,
                }
            };
        let reference = mapped
            .key
            .clone()
            .map_or_else(|| RoleRef::BuiltIn(mapped.name.clone()), RoleRef::Custom);
        roles
            .by_name
            .insert((scope.name(), role.name.clone()), reference);
        if scope == Scope::Api {
            roles.api_roles.insert(role.id.clone(), mapped);
        }
    }
    roles
}

fn body(key: &ItemKey, role: &Role, scope: Scope, out: &mut Output) -> RoleBody {
    let mut permissions = BTreeMap::new();
    for (name, letters) in &role.permissions {
        let all = Action::ALL.map(Action::letter).into_iter();
        let letters: String = all.filter(|letter| letters.contains(*letter)).collect();
        if !scope
            .permissions()
            .iter()
            .any(|known| known.into_str() == name.as_str())
        {
            let message = format!("the permission {name:?} does not exist here, and is left out");
            out.differs(key, "unknown-permission", "permissions", message);
        } else if !letters.is_empty() {
            permissions.insert(name.clone(), letters);
        }
    }
    let description: String = role
        .description
        .chars()
        .take(access::DESCRIPTION_CHARS_MAX)
        .collect();
    if description != role.description {
        out.differs(
            key,
            "description-shortened",
            "description",
            "the description is too long, and is shortened",
        );
    }
    RoleBody {
        description,
        scope: role.scope.clone(),
        permissions,
    }
}

fn is_built_in(role: &Role, scope: Scope, body: &RoleBody) -> bool {
    built_in_role(scope, &role.name).is_some_and(|built_in| match role.name.as_str() {
        // Gravitee's administrator of an environment has no permission in its APIs and applications.
        ADMIN => role.is_system && scope == Scope::Organization,
        // Gravitee's lacks REVIEWS, but can grant it to any member, and version 1's route decides reviews without it.
        PRIMARY_OWNER => role.is_system,
        _ => access::Role::read(&role.name, &json!(body)).is_ok_and(|own| own == *built_in),
    })
}

fn report_custom(key: &ItemKey, role: &Role, scope: Scope, name: &str, out: &mut Output) {
    if built_in_role(scope, &role.name).is_none() {
        return;
    }
    let cause = match (scope, role.name.as_str()) {
        (Scope::Environment, ADMIN) => {
            "also manages every API and application; grant it to those who should"
        }
        _ => "would give other access",
    };
    let message = format!(
        "its holders get the custom role {name}, because the built-in {} {cause}",
        role.name
    );
    out.differs(key, "custom-role", "", message);
}

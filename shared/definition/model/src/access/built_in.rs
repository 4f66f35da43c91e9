//! The roles that every cluster has. Their permissions are those of Gravitee APIM 4.6, except that the
//! `OWNER` of an API may also send broadcasts.

use std::sync::LazyLock;

use super::{Action, Permissions, Role, Scope};

/// Has every permission in the organisation or environment, and in everything that it contains.
pub const ADMIN: &str = "ADMIN";
/// The one member of an API or application that can delete or transfer it.
pub const PRIMARY_OWNER: &str = "PRIMARY_OWNER";
/// Manages an API or application.
pub const OWNER: &str = "OWNER";
/// A member of a group who adds and removes the others. It is no role of a scope, and has no permissions.
pub const LEAD: &str = "LEAD";
/// The default role of each scope. Every user has that of the organisation.
pub const USER: &str = "USER";

/// Scope, name, and permissions as `ACTIONS:NAME,NAME`, where `*` stands for all names.
const TABLE: &[(Scope, &str, &str)] = &[
    (Scope::Organization, ADMIN, "CRUD:*"),
    (
        Scope::Organization,
        USER,
        "R:ENTRYPOINT,ENVIRONMENT,ROLE,TAG,TENANT",
    ),
    (Scope::Environment, ADMIN, "CRUD:*"),
    (
        Scope::Environment,
        "API_PUBLISHER",
        "CRUD:API,APPLICATION,INTEGRATION,SHARED_POLICY_GROUP R:GROUP,PLATFORM,TAG,TENANT",
    ),
    (
        Scope::Environment,
        USER,
        "CRUD:APPLICATION R:API,DOCUMENTATION,GROUP,INTEGRATION,SHARED_POLICY_GROUP",
    ),
    (Scope::Api, PRIMARY_OWNER, "CRUD:*"),
    (
        Scope::Api,
        OWNER,
        "CRU:DEFINITION CR:GATEWAY_DEFINITION,MESSAGE CRUD:ALERT,ANALYTICS,AUDIT,DISCOVERY,DOCUMENTATION,EVENT,HEALTH,LOG \
         CRUD:MEMBER,METADATA,NOTIFICATION,PLAN,RATING,RATING_ANSWER,SUBSCRIPTION",
    ),
    (
        Scope::Api,
        "REVIEWER",
        "CRUD:REVIEWS CRU:QUALITY_RULE RU:NOTIFICATION R:ALERT,DEFINITION,DISCOVERY,DOCUMENTATION,GATEWAY_DEFINITION \
         R:METADATA,PLAN",
    ),
    (
        Scope::Api,
        USER,
        "CR:RATING R:DEFINITION,DOCUMENTATION,EVENT,MEMBER,METADATA,PLAN,SUBSCRIPTION",
    ),
    (Scope::Application, PRIMARY_OWNER, "CRUD:*"),
    (Scope::Application, OWNER, "CRUD:*"),
    (
        Scope::Application,
        USER,
        "CR:SUBSCRIPTION R:ANALYTICS,DEFINITION,LOG,MEMBER,METADATA",
    ),
];

static ROLES: LazyLock<Vec<Role>> = LazyLock::new(|| {
    let role = |&(scope, name, granted): &(Scope, &str, &'static str)| {
        let mut permissions = Permissions::default();
        for (letters, names) in granted.split(' ').filter_map(|part| part.split_once(':')) {
            let listed = scope.permissions().iter().copied().filter(|known| {
                names == "*" || names.split(',').any(|name| name == known.into_str())
            });
            permissions
                .0
                .extend(listed.zip(std::iter::repeat(Action::bits(letters).unwrap_or_default())));
        }
        Role {
            name: name.to_owned(),
            scope,
            permissions,
            tags: Vec::new(),
        }
    };
    TABLE.iter().map(role).collect()
});

/// Returns all built-in roles.
#[must_use]
pub fn built_in_roles() -> &'static [Role] {
    &ROLES
}

/// Returns the built-in role of `scope` with this upper-case name.
#[must_use]
pub fn built_in_role(scope: Scope, name: &str) -> Option<&'static Role> {
    ROLES
        .iter()
        .find(|role| role.scope == scope && role.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::Permission;

    #[test]
    fn the_table_names_only_permissions_of_the_scope() {
        for (scope, role, granted) in TABLE {
            for part in granted.split(' ') {
                let (letters, names) = part.split_once(':').unwrap();
                assert!(Action::bits(letters).is_some(), "{role}: {letters}");
                for name in names.split(',').filter(|name| *name != "*") {
                    assert!(
                        scope
                            .permissions()
                            .iter()
                            .any(|known| known.into_str() == name),
                        "{role}: {name}"
                    );
                }
            }
        }
    }

    #[test]
    fn only_the_primary_owner_deletes_an_api() {
        let deletes = |name| {
            built_in_role(Scope::Api, name)
                .unwrap()
                .permissions
                .allows(Permission::Definition, Action::Delete)
        };
        assert_eq!(
            [PRIMARY_OWNER, OWNER, "REVIEWER", USER].map(deletes),
            [true, false, false, false]
        );
    }
}

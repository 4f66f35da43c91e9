//! Users, groups, roles and memberships.

use std::collections::BTreeMap;

/// A role.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Role {
    /// Gravitee's ID.
    pub id: String,
    /// The name, which is unique in its scope.
    pub name: String,
    /// The description.
    pub description: String,
    /// The scope, such as `API`.
    pub scope: String,
    /// Whether Gravitee fixes the role's permissions.
    pub is_system: bool,
    /// The actions of each permission, as letters in the order of `CRUD`. A permission without any is left out.
    pub permissions: BTreeMap<String, String>,
}

/// A user.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct User {
    /// Gravitee's ID.
    pub id: String,
    /// The login provider.
    pub source: String,
    /// The user's ID at that provider.
    pub source_id: String,
    /// The email address.
    pub email: String,
    /// The name that Gravitee shows.
    pub display_name: String,
    /// The status, such as `ACTIVE`.
    pub status: String,
    /// The names of the user's roles in the organisation.
    pub organization_roles: Vec<String>,
    /// The names of the user's roles in this environment.
    pub environment_roles: Vec<String>,
}

/// A group of users.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Group {
    /// Gravitee's ID.
    pub id: String,
    /// The name, which need not be unique.
    pub name: String,
    /// The name of the role that a new member gets, by scope.
    pub default_roles: BTreeMap<String, String>,
    /// The members.
    pub members: Vec<GroupMember>,
}

/// A user in a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupMember {
    /// The user's ID.
    pub user_id: String,
    /// The name of the member's role, by scope.
    pub roles: BTreeMap<String, String>,
}

/// A user or a group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MemberId {
    /// A user's ID.
    User(String),
    /// A group's ID.
    Group(String),
}

/// A direct member of an API or an application.
#[derive(Clone, Debug, PartialEq)]
pub struct Member {
    /// The user or group.
    pub id: MemberId,
    /// The names of its roles.
    pub roles: Vec<String>,
}

/// The users and groups that may manage an API or an application.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Access {
    /// The primary owner.
    pub owner: Option<MemberId>,
    /// The direct members, which can include the owner.
    pub members: Vec<Member>,
    /// The IDs of its groups.
    pub group_ids: Vec<String>,
}

/// A sharding tag.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Tag {
    /// Gravitee's ID.
    pub id: String,
    /// The name, which need not be unique.
    pub name: String,
    /// The IDs of the only groups that may use the tag. Empty for no restriction.
    pub restricted_groups: Vec<String>,
}

/// A login provider.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct LoginProvider {
    /// Gravitee's ID, which is the `source` of its users.
    pub id: String,
    /// Whether each login replaces all of the user's groups, also those that were granted manually.
    pub replaces_groups: bool,
    /// The same for the user's roles in the organisation and its environments.
    pub replaces_roles: bool,
    /// The IDs of the groups that its mappings give.
    pub mapped_groups: Vec<String>,
}

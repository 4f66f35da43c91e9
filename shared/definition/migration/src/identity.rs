//! Roles, groups, users and memberships.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::key::{ItemKey, ItemKind};

/// A custom role, as the `spec` of its manifest.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleBody {
    pub description: String,
    pub scope: String,
    /// The allowed letters of `CRUD`, by permission.
    pub permissions: BTreeMap<String, String>,
}

/// A group. Its members are in the grants of the users.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupBody {
    pub description: String,
    /// The API role that all its members have.
    pub api_role: Option<RoleRef>,
    /// Whether a login provider adds people to it.
    pub requires_mapping: bool,
    /// Whether that provider does so only at their first login.
    pub keeps_members: bool,
}

/// What an environment requires of publishers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EnvironmentBody {
    pub requires_review: bool,
    /// The names of the groups that may use each restricted sharding tag.
    pub restricted_tags: BTreeMap<String, BTreeSet<String>>,
}

/// An account without a password.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserBody {
    pub display_name: String,
    pub email: String,
    pub is_disabled: bool,
    /// `None` keeps the link that the account has.
    pub link: Option<UserLink>,
    /// Their ID and e-mail address at the login provider; empty for a local user.
    pub identifiers: BTreeSet<String>,
    /// Whether each login computes their groups again.
    pub replaces_groups: bool,
}

impl UserBody {
    /// Returns whether the user is enabled.
    pub fn is_active(&self) -> bool {
        !self.is_disabled
    }
}

/// The claim that identifies a user at the OpenID provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserLink {
    pub claim: String,
    pub value: String,
}

/// A membership. A user's grants say what the user is in, and those of an API or application name its members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Grant {
    pub with: Party,
    /// Empty for a user in a group.
    pub roles: Vec<RoleRef>,
    /// Whether the claims of the user's login provider replace it at each login.
    pub is_mapped: bool,
}

impl Grant {
    /// Returns a membership that no login replaces.
    pub fn new(with: Party, roles: Vec<RoleRef>) -> Self {
        Self {
            with,
            roles,
            is_mapped: false,
        }
    }
}

/// The other side of an item's membership.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Party {
    Organization,
    Environment,
    /// A user or a group.
    Item(ItemKey),
    /// The ID of a group whose members could not be read. The user neither joins nor leaves it, or its role groups.
    UnreadGroup(String),
    /// An API or application that could not be read, or without an ID any of them. Its roles here may be outdated, so the user
    /// cannot join its groups.
    UnreadObject(ItemKind, Option<String>),
}

/// A role of a grant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RoleRef {
    BuiltIn(String),
    Custom(ItemKey),
}

impl ItemKey {
    /// Returns the key of a role group, which has those members of a Gravitee group who share a role in it.
    pub fn role_group(group_id: &str, scope: &str, role: &str) -> Self {
        Self::new(ItemKind::Group, format!("{group_id}/{scope}/{role}"))
    }

    /// Returns the key of an exclusion group, which keeps members of a Gravitee group excluded whatever their claims are.
    pub fn exclusion_group(group_id: &str) -> Self {
        Self::new(ItemKind::Group, format!("{group_id}/excluded"))
    }

    /// Returns the ID of the Gravitee group that any kind of group comes from.
    pub fn source_group(&self) -> Option<&str> {
        self.id
            .split('/')
            .next()
            .filter(|_| self.kind == ItemKind::Group)
    }
}

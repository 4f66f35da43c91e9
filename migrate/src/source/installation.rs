//! All that was read, and what could not be read.

use serde_json::Value;
use tidegate_migration_item::{ItemKind, Secret};

use super::{
    Api, Application, Category, Dictionary, Group, Organization, Role, SharedGroup, Subscription,
    Tag, User,
};

/// One environment, with the users and roles of its organisation. An object is either complete or in `unread`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Installation {
    /// Gravitee's ID of the environment.
    pub environment_id: String,
    /// The organisation, or `None` if it is unread.
    pub organization: Option<Organization>,
    /// The roles of all scopes.
    pub roles: Vec<Role>,
    /// The organisation's users.
    pub users: Vec<User>,
    /// The environment's groups.
    pub groups: Vec<Group>,
    /// The sharding tags.
    pub tags: Vec<Tag>,
    /// The entries of the list of login providers.
    pub identity_providers: Vec<Secret<Value>>,
    /// The portal's categories.
    pub categories: Vec<Category>,
    /// The dictionaries.
    pub dictionaries: Vec<Dictionary>,
    /// The shared policy groups.
    pub shared_groups: Vec<SharedGroup>,
    /// The APIs of all definition versions.
    pub apis: Vec<Api>,
    /// The active and archived applications.
    pub applications: Vec<Application>,
    /// The subscriptions in every state, also those of unread APIs.
    pub subscriptions: Vec<Subscription>,
    /// What could not be read, and so must not count as deleted.
    pub unread: Vec<Unread>,
}

/// An object or a list that could not be read completely.
#[derive(Clone, Debug, PartialEq)]
pub struct Unread {
    /// The kind of the object, or of the list's objects.
    pub kind: ItemKind,
    /// Gravitee's ID of the object, or `None` for a list.
    pub id: Option<String>,
    /// For subscriptions, the ID of their API. `None` stands for all APIs.
    pub api: Option<String>,
    /// The request that failed, and why.
    pub reason: String,
}

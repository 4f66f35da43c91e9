//! All that was read, and what could not be read.

use std::collections::BTreeMap;

use tidegate_migration_item::{ItemKey, ItemKind, Withdrawal};

use super::{
    Api, Application, Category, Dictionary, Group, LoginProvider, Organization, Role, SharedGroup,
    Subscription, Tag, User,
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
    /// Whether the environment requires reviews of APIs.
    pub requires_review: bool,
    /// The sharding tags.
    pub tags: Vec<Tag>,
    /// The login providers.
    pub identity_providers: Vec<LoginProvider>,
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
    /// What is known of the unread objects.
    pub withdrawals: BTreeMap<ItemKey, Withdrawal>,
}

impl Installation {
    pub(crate) fn provider_of(&self, user: &User) -> Option<&LoginProvider> {
        self.identity_providers
            .iter()
            .find(|provider| provider.id == user.source)
    }

    /// Returns whether a login provider adds people to a group.
    pub(crate) fn is_mapped(&self, group: &Group) -> bool {
        let mut providers = self.identity_providers.iter();
        providers.any(|provider| provider.mapped_groups.contains(&group.id))
    }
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

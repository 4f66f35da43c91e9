//! One translated object.

use serde::{Deserialize, Serialize};

use crate::{
    apis::{ApiBody, AssetBody, CategoryBody},
    consumers::{ApplicationBody, SubscriptionBody},
    identity::{EnvironmentBody, Grant, GroupBody, RoleBody, UserBody},
    key::ItemKey,
    withdrawal::Withdrawal,
};

/// An object of Gravitee, as it should be in Tidegate.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Item {
    pub key: ItemKey,
    /// Its name in Tidegate. That of a subscription is its ID.
    pub name: String,
    /// The objects without which it must stay closed.
    pub needs: Vec<ItemKey>,
    pub grants: Vec<Grant>,
    pub body: Body,
}

impl Item {
    /// Returns an item that can only restrict its object.
    pub fn withdrawal(key: ItemKey, withdrawal: Withdrawal) -> Self {
        Self {
            body: Body::Withdrawal(withdrawal),
            ..Self::unmappable(key)
        }
    }

    /// Returns an item that gives no access, and is named after its ID.
    pub fn unmappable(key: ItemKey) -> Self {
        Self {
            name: key.id.clone(),
            key,
            needs: Vec::new(),
            grants: Vec::new(),
            body: Body::Unmappable,
        }
    }
}

/// The content of an item.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[allow(
    clippy::large_enum_variant,
    reason = "the large variants are the common ones"
)]
pub enum Body {
    Role(RoleBody),
    Group(GroupBody),
    Environment(EnvironmentBody),
    User(UserBody),
    Category(CategoryBody),
    Asset(AssetBody),
    Api(ApiBody),
    Application(ApplicationBody),
    Subscription(SubscriptionBody),
    Withdrawal(Withdrawal),
    /// The object exists in Gravitee, but has no translation. What an earlier run has stored is closed.
    Unmappable,
}

impl Body {
    /// Returns whether Gravitee has started the API, accepted the subscription or enabled the user.
    pub fn is_active_in_gravitee(&self) -> bool {
        match self {
            Self::Api(api) => api.exposure.is_started,
            Self::Subscription(subscription) => subscription.is_active(),
            Self::User(user) => user.is_active(),
            _ => false,
        }
    }
}

//! Identifies an object of Gravitee.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::{Display, EnumString, VariantArray};

/// The kinds of objects. An object refers to no later kind.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    Display,
    EnumString,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum ItemKind {
    Role,
    Group,
    /// The environment's rules for publishers.
    Environment,
    User,
    Category,
    Dictionary,
    SharedPolicyGroup,
    /// The organisation's flows.
    Organization,
    Api,
    Application,
    Subscription,
}

impl ItemKind {
    /// All kinds, in order.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// Returns whether objects of this kind are deployed for APIs to use.
    pub fn is_asset(self) -> bool {
        matches!(
            self,
            Self::Dictionary | Self::SharedPolicyGroup | Self::Organization
        )
    }

    /// Returns whether the migrations of all environments share the objects of this kind.
    pub fn is_shared(self) -> bool {
        matches!(self, Self::Role | Self::User)
    }
}

/// The kind of an object, and its ID in Gravitee.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ItemKey {
    pub kind: ItemKind,
    pub id: String,
}

impl ItemKey {
    pub fn new(kind: ItemKind, id: impl Into<String>) -> Self {
        Self {
            kind,
            id: id.into(),
        }
    }
}

impl fmt::Display for ItemKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind, self.id)
    }
}

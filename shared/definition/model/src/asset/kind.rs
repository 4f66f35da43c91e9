//! The kinds of asset and their names.

use std::{fmt, str::FromStr};

use crate::{Kind, config_snapshot::ObjectKind};

/// The kind of an asset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AssetKind {
    /// A [`SharedPolicyGroup`](super::SharedPolicyGroup).
    SharedPolicyGroup,
    /// A [`Dictionary`](super::Dictionary).
    Dictionary,
    /// The [`Organization`](super::Organization).
    Organization,
}

impl AssetKind {
    /// All kinds.
    pub const ALL: [Self; 3] = [
        Self::SharedPolicyGroup,
        Self::Dictionary,
        Self::Organization,
    ];

    /// The name in IDs, views and messages.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        self.object_kind().as_str()
    }

    /// The `kind` of its manifests.
    #[must_use]
    pub const fn manifest_kind(self) -> &'static str {
        self.kind().manifest_kind()
    }

    /// Returns it as one of all kinds.
    #[must_use]
    pub const fn kind(self) -> Kind {
        match self {
            Self::SharedPolicyGroup => Kind::SharedPolicyGroup,
            Self::Dictionary => Kind::Dictionary,
            Self::Organization => Kind::Organization,
        }
    }

    /// Returns the corresponding view object kind.
    #[must_use]
    pub const fn object_kind(self) -> ObjectKind {
        match self {
            Self::SharedPolicyGroup => ObjectKind::SharedPolicyGroup,
            Self::Dictionary => ObjectKind::Dictionary,
            Self::Organization => ObjectKind::Organization,
        }
    }

    /// Parses the `kind` of a manifest.
    pub(crate) fn from_manifest_kind(kind: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|known| known.manifest_kind() == kind)
    }
}

impl fmt::Display for AssetKind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}

/// A kind of asset that this build does not know.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown kind {0:?}, expected shared-policy-group, dictionary or organization")]
pub struct UnknownAssetKind(pub String);

impl FromStr for AssetKind {
    type Err = UnknownAssetKind;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL
            .into_iter()
            .find(|kind| kind.as_str() == text)
            .ok_or_else(|| UnknownAssetKind(text.to_owned()))
    }
}

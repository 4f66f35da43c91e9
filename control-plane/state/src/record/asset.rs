//! Records of shared assets and dynamic values.

use bytes::Bytes;

/// The kind of an asset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum AssetKind {
    /// Never written.
    Unspecified = 0,
    /// Steps that several APIs run.
    SharedPolicyGroup = 1,
    /// Values that expressions read.
    Dictionary = 2,
    /// Flows around those of every API.
    Organization = 3,
}

/// Who may read and use an asset. The state machine only stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum AssetSharing {
    /// It is from before assets had members: the roles of the environment decide.
    Unspecified = 0,
    /// An administrator has created it for the whole environment. Only its members change it.
    Environment = 1,
    /// Only its members.
    Members = 2,
}

/// Prefix of an asset's owner ID, used where an API ID is expected. Real IDs contain no control
/// characters.
const OWNER_PREFIX: char = '\u{1}';

impl AssetKind {
    /// Its name in keys and views.
    pub const fn name(self) -> &'static str {
        match self {
            AssetKind::Unspecified => "",
            AssetKind::SharedPolicyGroup => "shared-policy-group",
            AssetKind::Dictionary => "dictionary",
            AssetKind::Organization => "organization",
        }
    }

    /// Returns the owner ID that takes the place of an API ID in an asset's history. No API has
    /// such an ID.
    pub fn owner(self, id: &str) -> String {
        format!("{OWNER_PREFIX}{}/{id}", self.name())
    }

    /// Parses an owner ID into the asset's `<kind>/<id>`.
    pub(crate) fn parse_owner(owner: &str) -> Option<&str> {
        owner.strip_prefix(OWNER_PREFIX)
    }
}

/// The draft of an asset, which is shared by the APIs of an environment.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AssetRecord {
    /// An [`AssetKind`].
    #[prost(enumeration = "AssetKind", tag = "1")]
    pub kind: i32,
    /// ID, unique among those of its kind.
    #[prost(string, tag = "2")]
    pub id: String,
    /// Name, unique among those of its kind.
    #[prost(string, tag = "3")]
    pub name: String,
    /// Alternative ID, unique within its kind; may be empty.
    #[prost(string, tag = "4")]
    pub alias: String,
    /// Canonical draft document, JSON.
    #[prost(bytes = "bytes", tag = "5")]
    pub document: Bytes,
    /// Number of the newest deployment, 0 if never deployed. Maintained by the state machine.
    #[prost(uint64, tag = "6")]
    pub deployed_number: u64,
    /// Whether it is in views. Maintained by the state machine.
    #[prost(bool, tag = "7")]
    pub is_deployed: bool,
    /// Whether the last deployed version has dynamic entries. Maintained by the state machine.
    #[prost(bool, tag = "8")]
    pub has_dynamic_values: bool,
    /// An [`AssetSharing`].
    #[prost(enumeration = "AssetSharing", tag = "9")]
    pub sharing: i32,
}

/// Fetch state of a dynamic dictionary or of an API's dynamic properties.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DynamicValuesRecord {
    /// Hash of the object with the newest values; empty before the first fetch. Maintained by the
    /// state machine.
    #[prost(bytes = "bytes", tag = "1")]
    pub object_hash: Bytes,
    /// When the newest values were fetched first, milliseconds since the Unix epoch; 0 before.
    #[prost(uint64, tag = "2")]
    pub fetched_ms: u64,
    /// Why newer attempts failed; empty while they succeed.
    #[prost(string, tag = "3")]
    pub error: String,
    /// When the current failure started, in milliseconds since the Unix epoch; 0 while fetches
    /// succeed.
    #[prost(uint64, tag = "4")]
    pub failing_since_ms: u64,
}

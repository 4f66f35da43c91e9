//! What is stored, as protobuf messages. Field numbers are never reused; unknown fields are tolerated.

use std::collections::BTreeMap;

use bytes::Bytes;

/// The envelope of every resource.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Stored {
    /// Log index of the last change.
    #[prost(uint64, tag = "1")]
    pub revision: u64,
    /// Time of creation, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "2")]
    pub created_ms: u64,
    /// Time of the last change, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "3")]
    pub updated_ms: u64,
    /// Who made the last change.
    #[prost(string, tag = "4")]
    pub actor: String,
    /// The encoded record.
    #[prost(bytes = "bytes", tag = "5")]
    pub value: Bytes,
}

/// The draft of an API.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ApiRecord {
    /// Id of the API.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Name, unique in the environment.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Canonical draft document, JSON.
    #[prost(bytes = "bytes", tag = "3")]
    pub document: Bytes,
    /// Whether edges serve it.
    #[prost(bool, tag = "4")]
    pub started: bool,
    /// Number of the newest deployment, 0 if never deployed. Maintained by the state machine; the
    /// value in a `PutApi` is ignored.
    #[prost(uint64, tag = "5")]
    pub deployed_number: u64,
    /// Listener claims as the caller spells them. Each ends in a slash and covers all claims in the
    /// environment that it is a prefix of.
    #[prost(string, repeated, tag = "6")]
    pub claims: Vec<String>,
    /// Ids of all plans, each unique in the environment.
    #[prost(string, repeated, tag = "7")]
    pub plan_ids: Vec<String>,
    /// Sharding tags of the draft.
    #[prost(string, repeated, tag = "8")]
    pub tags: Vec<String>,
    /// Ids of the shared policy groups that steps of the draft name and that exist, each once.
    #[prost(string, repeated, tag = "9")]
    pub groups: Vec<String>,
    /// IDs of the shared policy groups it is deployed with. Maintained by the state machine.
    #[prost(string, repeated, tag = "10")]
    pub deployed_groups: Vec<String>,
    /// Whether the deployed version has dynamic properties. Maintained by the state machine.
    #[prost(bool, tag = "11")]
    pub has_feed: bool,
    /// Closed plans that were removed from the draft, oldest first: JSON with the fields that identify each. Needs
    /// [`level::CLOSED_PLANS`](crate::level::CLOSED_PLANS).
    #[prost(bytes = "bytes", repeated, tag = "12")]
    pub removed_closed_plans: Vec<Bytes>,
    /// Ids of the closed plans of the draft that only a rollback has closed. Needs the same level.
    #[prost(string, repeated, tag = "13")]
    pub rolled_back_plan_ids: Vec<String>,
}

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
    /// Id, unique among those of its kind.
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
    pub has_feed: bool,
}

/// Fetch state of a dynamic dictionary or of an API's dynamic properties.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct FeedRecord {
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

/// One entry of the deployment history.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DeploymentRecord {
    /// Id of the API, or the [`owner`](AssetKind::owner) that stands for an asset.
    #[prost(string, tag = "1")]
    pub api_id: String,
    /// 1 for the first deployment of the API; grows by one.
    #[prost(uint64, tag = "2")]
    pub number: u64,
    /// Short label.
    #[prost(string, tag = "3")]
    pub label: String,
    /// Longer message.
    #[prost(string, tag = "4")]
    pub message: String,
    /// Who deployed.
    #[prost(string, tag = "5")]
    pub author: String,
    /// When, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "6")]
    pub created_ms: u64,
    /// Log index of the deployment.
    #[prost(uint64, tag = "7")]
    pub revision: u64,
    /// Number whose content was rolled back to, or 0.
    #[prost(uint64, tag = "8")]
    pub rollback_of: u64,
    /// Hash of the published object; its bytes are in [`Table::Object`](crate::Table::Object).
    #[prost(bytes = "bytes", tag = "9")]
    pub object_hash: Bytes,
    /// Hash of the draft document at that time; its bytes are in [`Table::Object`](crate::Table::Object).
    #[prost(bytes = "bytes", tag = "10")]
    pub document_hash: Bytes,
    /// Rejections by edges, oldest first.
    #[prost(message, repeated, tag = "11")]
    pub rejections: Vec<EdgeRejection>,
    /// Sharding tags of the API as deployed.
    #[prost(string, repeated, tag = "12")]
    pub tags: Vec<String>,
}

/// An edge's rejection of a deployed object.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct EdgeRejection {
    /// Id of the edge.
    #[prost(string, tag = "1")]
    pub edge_id: String,
    /// Hash of the rejected object.
    #[prost(bytes = "bytes", tag = "2")]
    pub object_hash: Bytes,
    /// Stable code, upper snake case.
    #[prost(string, tag = "3")]
    pub code: String,
    /// Field path inside the object.
    #[prost(string, tag = "4")]
    pub path: String,
    /// Human-readable message.
    #[prost(string, tag = "5")]
    pub message: String,
    /// When it was recorded, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "6")]
    pub time_ms: u64,
}

/// A consumer of APIs.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ApplicationRecord {
    /// Id of the application.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Name, unique in the environment.
    #[prost(string, tag = "2")]
    pub name: String,
    /// Human-readable description.
    #[prost(string, tag = "3")]
    pub description: String,
    /// OAuth client id, unique in the environment; empty when unset.
    #[prost(string, tag = "4")]
    pub client_id: String,
    /// PEM certificate for mutual TLS; empty when unset.
    #[prost(string, tag = "5")]
    pub client_certificate: String,
}

/// Status of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum SubscriptionStatus {
    /// Never written.
    Unspecified = 0,
    /// Waits for a decision.
    Pending = 1,
    /// Grants access.
    Accepted = 2,
    /// Was rejected.
    Rejected = 3,
    /// Access is suspended.
    Paused = 4,
    /// Is closed.
    Closed = 5,
}

impl SubscriptionStatus {
    /// Returns whether the subscription still binds its plan and application.
    pub const fn is_open(self) -> bool {
        match self {
            SubscriptionStatus::Pending
            | SubscriptionStatus::Accepted
            | SubscriptionStatus::Paused => true,
            SubscriptionStatus::Unspecified
            | SubscriptionStatus::Rejected
            | SubscriptionStatus::Closed => false,
        }
    }
}

/// The right of one application to use one plan.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SubscriptionRecord {
    /// Id of the subscription.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Id of the API.
    #[prost(string, tag = "2")]
    pub api_id: String,
    /// Id of the plan.
    #[prost(string, tag = "3")]
    pub plan_id: String,
    /// Id of the application.
    #[prost(string, tag = "4")]
    pub application_id: String,
    /// A [`SubscriptionStatus`].
    #[prost(enumeration = "SubscriptionStatus", tag = "5")]
    pub status: i32,
    /// First millisecond of validity.
    #[prost(uint64, optional, tag = "6")]
    pub starting_ms: Option<u64>,
    /// End of validity in milliseconds.
    #[prost(uint64, optional, tag = "7")]
    pub ending_ms: Option<u64>,
    /// All keys, revoked ones too.
    #[prost(message, repeated, tag = "8")]
    pub keys: Vec<KeyRecord>,
    /// Free-form key-value pairs for policies.
    #[prost(btree_map = "string, string", tag = "9")]
    pub metadata: BTreeMap<String, String>,
    /// Hash of the object for views; empty if it belongs in none. Maintained by the state machine.
    #[prost(bytes = "bytes", tag = "10")]
    pub object_hash: Bytes,
}

impl SubscriptionRecord {
    /// Returns true if the two subscriptions must not share a key. An application may use a key for
    /// several APIs, once per API, and no other application may have it.
    #[must_use]
    pub fn forbids_shared_key(&self, other: &Self) -> bool {
        let is_same_api = other.api_id == self.api_id;
        let are_open = other.status().is_open() && self.status().is_open();
        other.id != self.id
            && (other.application_id != self.application_id || is_same_api && are_open)
    }
}

/// An API key without its secret.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeyRecord {
    /// Id of the key, unique in the environment; not secret.
    #[prost(string, tag = "1")]
    pub id: String,
    /// 64 hexadecimal digits of HMAC-SHA256(pepper, key), unique in the environment.
    #[prost(string, tag = "2")]
    pub hash: String,
    /// Last characters, for recognition.
    #[prost(string, tag = "3")]
    pub hint: String,
    /// When it was made, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "4")]
    pub created_ms: u64,
    /// Expiry, in milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "5")]
    pub expires_ms: Option<u64>,
    /// When it was revoked, milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "6")]
    pub revoked_ms: Option<u64>,
    /// SCRAM credentials of the key, sealed under the pepper. Empty except for native APIs.
    #[prost(string, tag = "7")]
    pub scram: String,
}

/// What the bearer of a token may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Role {
    /// Never written.
    Unspecified = 0,
    /// Everything.
    Admin = 1,
    /// Reads, without secrets.
    Viewer = 2,
    /// Lets edges join, nothing else.
    Edge = 3,
    /// Only lets control-plane nodes join.
    Node = 4,
}

/// A bearer token without its secret.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TokenRecord {
    /// Id of the token.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Human-readable name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// A [`Role`].
    #[prost(enumeration = "Role", tag = "3")]
    pub role: i32,
    /// BLAKE3 of the secret, unique.
    #[prost(bytes = "bytes", tag = "4")]
    pub secret_hash: Bytes,
    /// When it was made, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "5")]
    pub created_ms: u64,
    /// Expiry, in milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "6")]
    pub expires_ms: Option<u64>,
    /// For edges: sharding tags they may claim; empty for any.
    #[prost(string, repeated, tag = "7")]
    pub tags: Vec<String>,
    /// For edges: their region; empty if they may choose it.
    #[prost(string, tag = "8")]
    pub region: String,
    /// For edges: the environment they serve.
    #[prost(string, tag = "9")]
    pub environment: String,
    /// Remaining joins; `None` for unlimited. Unused for operator tokens.
    #[prost(uint32, optional, tag = "10")]
    pub uses_left: Option<u32>,
    /// For edges: whether they may act as relays. Needs [`level::RELAYS`](crate::level::RELAYS).
    #[prost(bool, tag = "11")]
    pub relays: bool,
}

/// An edge or node that has joined. Its permissions were copied from its token.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct IdentityRecord {
    /// `edge/<name>` or `node/<number>`.
    #[prost(string, tag = "1")]
    pub id: String,
    /// BLAKE3 of its public key (SubjectPublicKeyInfo, DER): certificates are issued for this key only.
    #[prost(bytes = "bytes", tag = "2")]
    pub key_hash: Bytes,
    /// Token it joined with last.
    #[prost(string, tag = "3")]
    pub token_id: String,
    /// Environment an edge serves.
    #[prost(string, tag = "4")]
    pub environment: String,
    /// Sharding tags an edge may claim; empty for any.
    #[prost(string, repeated, tag = "5")]
    pub tags: Vec<String>,
    /// Region of an edge; empty if it may choose it.
    #[prost(string, tag = "6")]
    pub region: String,
    /// When it was revoked, milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "7")]
    pub revoked_ms: Option<u64>,
    /// When it last joined or renewed its certificate, in milliseconds since the Unix epoch. `None`
    /// if recorded before the cluster tracked this.
    #[prost(uint64, optional, tag = "8")]
    pub seen_ms: Option<u64>,
    /// Whether this edge may act as a relay.
    #[prost(bool, tag = "9")]
    pub relays: bool,
}

/// A certificate authority of the cluster.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AuthorityRecord {
    /// 1 for the first; grows by one. The highest issues certificates.
    #[prost(uint64, tag = "1")]
    pub number: u64,
    /// Its own certificate, DER.
    #[prost(bytes = "bytes", tag = "2")]
    pub certificate: Bytes,
    /// The same key and name signed by the previous CA, DER; empty for the first. Lets peers that
    /// trust only the previous CA accept this one's certificates.
    #[prost(bytes = "bytes", tag = "3")]
    pub cross_certificate: Bytes,
    /// How nodes locate or unseal its private key. Cleared when another CA takes over.
    #[prost(bytes = "bytes", tag = "4")]
    pub key: Bytes,
    /// When its certificates stop being trusted, in milliseconds since the Unix epoch; `None` while
    /// it is the issuer.
    #[prost(uint64, optional, tag = "5")]
    pub trusted_until_ms: Option<u64>,
}

/// A key that signs manifests, by the id it has in keysets.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SigningKeyRecord {
    /// Id of the key.
    #[prost(string, tag = "1")]
    pub id: String,
    /// How nodes locate or unseal the private key.
    #[prost(bytes = "bytes", tag = "2")]
    pub key: Bytes,
}

/// An environment: a space of names, claims and views.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct EnvironmentRecord {
    /// Id of the environment.
    #[prost(string, tag = "1")]
    pub id: String,
    /// HMAC key under which API keys are hashed. Secret; never changes.
    #[prost(bytes = "bytes", tag = "2")]
    pub api_key_pepper: Bytes,
}

/// One version of the keyset.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeysetRecord {
    /// 1 for the first; grows by one.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The signed keyset as edges receive it.
    #[prost(bytes = "bytes", tag = "2")]
    pub bytes: Bytes,
}

/// Identity, epoch and feature level of the cluster.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ClusterRecord {
    /// Id, fixed at bootstrap.
    #[prost(string, tag = "1")]
    pub cluster_id: String,
    /// Trust domain of manifests, fixed at bootstrap.
    #[prost(string, tag = "2")]
    pub trust_domain: String,
    /// Raised by disaster recovery only.
    #[prost(uint64, tag = "3")]
    pub epoch: u64,
    /// Level that all members have; gates operations. 0 reads as 1.
    #[prost(uint32, tag = "4")]
    pub feature_level: u32,
}

/// A current or former control-plane node.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct NodeRecord {
    /// Its id in consensus; never used by another node.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// 16 random bytes generated with its data directory. A node with this ID and another
    /// incarnation has lost its log.
    #[prost(bytes = "bytes", tag = "2")]
    pub incarnation: Bytes,
    /// Region label, may be empty.
    #[prost(string, tag = "3")]
    pub region: String,
    /// Whether it was permanently removed.
    #[prost(bool, tag = "4")]
    pub is_removed: bool,
}

/// A view that edges may follow.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ViewRecord {
    /// `<environment>/<canonical tags>`.
    #[prost(string, tag = "1")]
    pub view_id: String,
    /// Environment of the view.
    #[prost(string, tag = "2")]
    pub environment: String,
    /// Tags it includes.
    #[prost(string, repeated, tag = "3")]
    pub inclusions: Vec<String>,
    /// Tags it excludes.
    #[prost(string, repeated, tag = "4")]
    pub exclusions: Vec<String>,
}

/// The newest signed manifest of a view.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ManifestRecord {
    /// View it describes.
    #[prost(string, tag = "1")]
    pub view_id: String,
    /// Epoch of the cluster when it was published.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
    /// Log index whose content it describes.
    #[prost(uint64, tag = "3")]
    pub revision: u64,
    /// Root of the view tree, 32 bytes.
    #[prost(bytes = "bytes", tag = "4")]
    pub root: Bytes,
    /// Exact manifest bytes.
    #[prost(bytes = "bytes", tag = "5")]
    pub manifest: Bytes,
    /// Signature over them.
    #[prost(bytes = "bytes", tag = "6")]
    pub signature: Bytes,
    /// Key that signed.
    #[prost(string, tag = "7")]
    pub key_id: String,
}

/// A live object, with the data that decides which views contain it.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct LiveRecord {
    /// API the object belongs to; its own id for an API, empty for what belongs to the environment.
    #[prost(string, tag = "1")]
    pub api_id: String,
    /// Hash of the object; its bytes are in [`Table::Object`](crate::Table::Object).
    #[prost(bytes = "bytes", tag = "2")]
    pub object_hash: Bytes,
    /// Length of the object in bytes.
    #[prost(uint64, tag = "3")]
    pub object_len: u64,
    /// Sharding tags of the API as deployed.
    #[prost(string, repeated, tag = "4")]
    pub tags: Vec<String>,
    /// Sharding tags of each deployed plan.
    #[prost(message, repeated, tag = "5")]
    pub plan_tags: Vec<TagSet>,
    /// True for what belongs to the environment rather than to an API: it is in every view.
    #[prost(bool, tag = "6")]
    pub is_everywhere: bool,
}

/// The sharding tags of one plan.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TagSet {
    /// The tags.
    #[prost(string, repeated, tag = "1")]
    pub tags: Vec<String>,
}

impl From<Vec<String>> for TagSet {
    fn from(tags: Vec<String>) -> TagSet {
        TagSet { tags }
    }
}

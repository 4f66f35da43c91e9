//! Records of views, manifests and live objects.

use bytes::Bytes;

use crate::{ApiId, EnvironmentId};

/// A view that edges may follow.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct ViewRecord {
    /// `<environment>/<canonical tags>`.
    #[prost(string, tag = "1")]
    pub view_id: String,
    /// Environment of the view.
    #[prost(string, tag = "2")]
    pub environment: EnvironmentId,
    /// Tags it includes.
    #[prost(string, repeated, tag = "3")]
    pub inclusions: Vec<String>,
    /// Tags it excludes.
    #[prost(string, repeated, tag = "4")]
    pub exclusions: Vec<String>,
    /// Whether it has only what has no tags.
    #[prost(bool, tag = "5")]
    pub is_untagged_only: bool,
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
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct LiveRecord {
    /// API the object belongs to; its own ID for an API, empty for environment-level objects.
    #[prost(string, tag = "1")]
    pub api_id: ApiId,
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
    /// `true` for an environment-level object, which is in every view.
    #[prost(bool, tag = "6")]
    pub is_everywhere: bool,
}

/// The sharding tags of one plan.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TagSet {
    /// The tags.
    #[prost(string, repeated, tag = "1")]
    pub tags: Vec<String>,
    /// Tags that an edge must all include, because the plan or its API says `all`.
    #[prost(string, repeated, tag = "2")]
    pub required: Vec<String>,
}

impl From<Vec<String>> for TagSet {
    fn from(tags: Vec<String>) -> TagSet {
        TagSet {
            tags,
            required: Vec::new(),
        }
    }
}

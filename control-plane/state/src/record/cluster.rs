//! Records of the cluster, its nodes and its environments.

use bytes::Bytes;

use crate::EnvironmentId;

/// An environment: a space of names, claims and views.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct EnvironmentRecord {
    /// ID of the environment.
    #[prost(string, tag = "1")]
    pub id: EnvironmentId,
    /// HMAC key under which API keys are hashed. Secret; never changes.
    #[prost(bytes = "bytes", tag = "2")]
    pub api_key_pepper: Bytes,
}

/// Identity, epoch and feature level of the cluster.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct ClusterRecord {
    /// ID, fixed at bootstrap.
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
    /// Its ID in consensus; never used by another node.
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
    /// The Raft address at its removal, if known.
    #[prost(string, tag = "5")]
    pub removed_address: String,
}

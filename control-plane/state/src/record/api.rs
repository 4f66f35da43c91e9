//! Records of APIs and their deployments.

use bytes::Bytes;

use crate::{ApiId, PlanId};

/// The draft of an API.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct ApiRecord {
    /// ID of the API.
    #[prost(string, tag = "1")]
    pub id: ApiId,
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
    /// IDs of all plans, each unique in the environment.
    #[prost(string, repeated, tag = "7")]
    pub plan_ids: Vec<PlanId>,
    /// Sharding tags of the draft.
    #[prost(string, repeated, tag = "8")]
    pub tags: Vec<String>,
    /// IDs of the shared policy groups that steps of the draft name and that exist, each once.
    #[prost(string, repeated, tag = "9")]
    pub groups: Vec<String>,
    /// IDs of the shared policy groups it is deployed with. Maintained by the state machine.
    #[prost(string, repeated, tag = "10")]
    pub deployed_groups: Vec<String>,
    /// Whether the deployed version has dynamic properties. Maintained by the state machine.
    #[prost(bool, tag = "11")]
    pub has_dynamic_values: bool,
    /// Closed plans that were removed from the draft, oldest first: JSON with the fields that identify each.
    #[prost(bytes = "bytes", repeated, tag = "12")]
    pub removed_closed_plans: Vec<Bytes>,
    /// IDs of the closed plans of the draft that only a rollback has closed.
    #[prost(string, repeated, tag = "13")]
    pub rolled_back_plan_ids: Vec<PlanId>,
    /// IDs of the closed plans that can be reopened, because only the draft has closed them. A deployment empties the list.
    #[prost(string, repeated, tag = "14")]
    pub draft_closed_plan_ids: Vec<PlanId>,
}

/// One entry of the deployment history.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct DeploymentRecord {
    /// ID of the API, or the [`owner`](crate::AssetKind::owner) that identifies an asset.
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
    /// The caller that deployed it.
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
    /// Whether it is being rolled out. The live object is then that of the deployment before it.
    #[prost(bool, tag = "13")]
    pub is_candidate: bool,
    /// Why its rollout was rolled back; empty otherwise.
    #[prost(string, tag = "14")]
    pub withdrawn_reason: String,
}

/// An edge's rejection of a deployed object.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct EdgeRejection {
    /// ID of the edge.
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

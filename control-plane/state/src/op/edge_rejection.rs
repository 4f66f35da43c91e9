//! Edge rejections of deployments.

use bytes::Bytes;

use crate::{
    AssetKind, DeploymentRecord, EdgeRejection, EnvironmentId, ResourceKind,
    bounds::REJECTIONS_PER_DEPLOYMENT_MAX,
    code,
    op::api,
    rejection::{OpError, check_hash, check_id, reject},
    txn_overlay::TxnOverlay,
};

/// Longest code, path and message kept; edges are not trusted with the size of the state.
const CODE_BYTES_MAX: usize = 64;
const PATH_BYTES_MAX: usize = 512;
const MESSAGE_BYTES_MAX: usize = 1024;

/// Records that an edge rejected a deployment, replacing that edge's earlier rejection.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
pub struct RecordRejection {
    /// Environment of the API.
    #[prost(string, tag = "1")]
    pub environment: EnvironmentId,
    /// ID of the API.
    #[prost(string, tag = "2")]
    pub api_id: String,
    /// Deployment number; 0 for the newest.
    #[prost(uint64, tag = "3")]
    pub number: u64,
    /// ID of the edge.
    #[prost(string, tag = "4")]
    pub edge_id: String,
    /// Hash of the rejected object, 32 bytes.
    #[prost(bytes = "bytes", tag = "5")]
    pub object_hash: Bytes,
    /// Stable code, upper snake case.
    #[prost(string, tag = "6")]
    pub code: String,
    /// Field path inside the object.
    #[prost(string, tag = "7")]
    pub path: String,
    /// Human-readable message.
    #[prost(string, tag = "8")]
    pub message: String,
}

pub(super) fn record(overlay: &mut TxnOverlay<'_>, op: &RecordRejection) -> Result<(), OpError> {
    check_id("edge_id", &op.edge_id)?;
    check_hash("object_hash", &op.object_hash)?;
    let asset = AssetKind::parse_owner(&op.api_id);
    let (name, number) = match (&asset, op.number) {
        (Some(_), number) => (String::new(), number),
        (None, number) => {
            let api = api::require(overlay, &op.environment, &op.api_id, "api_id")?;
            let newest = api.deployed_number;
            (api.name, if number == 0 { newest } else { number })
        }
    };
    let id = format!("{}/{number}", op.api_id);
    let Some(deployment) = overlay.record::<DeploymentRecord>(&op.environment, &id)? else {
        let message = format!("deployment {number} is not in the history");
        return Err(reject(code::NOT_FOUND, "number", message));
    };
    let mut deployment = deployment.value;
    deployment
        .rejections
        .retain(|rejection| rejection.edge_id != op.edge_id);
    deployment.rejections.push(EdgeRejection {
        edge_id: op.edge_id.clone(),
        object_hash: op.object_hash.clone(),
        code: truncated(&op.code, CODE_BYTES_MAX),
        path: truncated(&op.path, PATH_BYTES_MAX),
        message: truncated(&op.message, MESSAGE_BYTES_MAX),
        time_ms: overlay.time_ms,
    });
    let excess = deployment
        .rejections
        .len()
        .saturating_sub(REJECTIONS_PER_DEPLOYMENT_MAX);
    deployment.rejections.drain(..excess);
    overlay.put_record(&op.environment, &id, &deployment)?;
    let (kind, id) = match asset {
        Some(asset) => (ResourceKind::Asset, asset),
        None => (ResourceKind::Deployment, id.as_str()),
    };
    overlay.changed(kind, &op.environment, id, &name, false);
    Ok(())
}

/// Cuts at a character boundary.
fn truncated(text: &str, bytes_max: usize) -> String {
    let mut end = text.len().min(bytes_max);
    while !text.is_char_boundary(end) {
        end = end.saturating_sub(1);
    }
    text.get(..end).unwrap_or_default().to_owned()
}

//! Updates the recorded rejections for missing secrets, which edges overcome without a new deployment.

use std::collections::{HashMap, HashSet};

use tidegate_control_distribution::edges::{EdgeDirectory, ObjectStatus, object_status};
use tidegate_model::SECRET_UNAVAILABLE;
use tidegate_proto::{
    admin::v1::{Deployment, EdgeRefusal},
    raft::v1::PeerEdge,
};

/// Removes each rejection for a missing secret that its edge no longer reports, and gives the others their current reason.
pub async fn refresh_secret_rejections(
    directory: &EdgeDirectory,
    deployments: Vec<&mut Deployment>,
) {
    let recorded = deployments
        .iter()
        .flat_map(|deployment| &deployment.refusals);
    let ids: HashSet<_> = recorded
        .filter(|rejection| rejection.code == SECRET_UNAVAILABLE)
        .map(|rejection| rejection.edge_id.clone())
        .collect();
    if ids.is_empty() {
        return;
    }
    let select = |edge: &PeerEdge| {
        ids.contains(&edge.edge_id)
            .then(|| (edge.edge_id.clone(), edge.clone()))
    };
    let edges: HashMap<_, _> = directory.filter_map(select).await.into_iter().collect();
    for deployment in deployments {
        deployment.refusals.retain_mut(|rejection| {
            rejection.code != SECRET_UNAVAILABLE
                || edges
                    .get(&rejection.edge_id)
                    .is_some_and(|edge| refresh(rejection, edge, &deployment.object_hash))
        });
    }
}

/// Returns whether the edge still rejects the object.
fn refresh(rejection: &mut EdgeRefusal, edge: &PeerEdge, hash: &[u8]) -> bool {
    let ObjectStatus::Rejected(listed) = object_status(edge, hash) else {
        return false;
    };
    if let Some(nack) = listed.filter(|nack| !nack.message.is_empty()) {
        rejection.code.clone_from(&nack.code);
        rejection.path.clone_from(&nack.path);
        rejection.message.clone_from(&nack.message);
    }
    true
}

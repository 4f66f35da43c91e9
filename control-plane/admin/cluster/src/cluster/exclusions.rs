//! Lists removed nodes and revoked edges from their records, which never expire.

use tidegate_control_admin_core::{AdminError, paging};
use tidegate_proto::admin::v1::{ListExclusionsResponse, RemovedNode, RevokedEdge};
use tidegate_state::{EnvironmentId, NodeRecord, StateReader, query};

pub(super) fn list(state: &dyn StateReader) -> Result<ListExclusionsResponse, AdminError> {
    let (mut nodes, mut edges) = (Vec::new(), Vec::new());
    paging::for_each(
        |after| query::resources::<NodeRecord>(state, EnvironmentId::NONE, after, query::PAGE_MAX),
        |node| {
            if node.value.is_removed {
                nodes.push(RemovedNode {
                    id: node.value.id,
                    raft_address: node.value.removed_address,
                    added_ms: node.created_ms,
                    removed_ms: node.updated_ms,
                });
            }
        },
    )?;
    paging::for_each(
        |after| query::identities(state, after, query::PAGE_MAX),
        |identity| {
            if let Some(name) = identity.value.id.strip_prefix("edge/")
                && let Some(revoked_ms) = identity.value.revoked_ms
            {
                let id = name.to_owned();
                edges.push(RevokedEdge { id, revoked_ms });
            }
        },
    )?;
    Ok(ListExclusionsResponse { nodes, edges })
}

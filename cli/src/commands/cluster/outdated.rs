//! Names the nodes that an upgrade has not reached.

use tidegate_model::release::numbers;
use tidegate_proto::admin::v1::{GetStatusRequest, cluster_service_client::ClusterServiceClient};

use crate::{args::Global, connection};

/// Returns a sentence about the nodes that are older than another node or than this program. It is `None` if
/// there are none, or the caller may not see them.
pub(crate) async fn older_nodes(global: &Global) -> Option<String> {
    let mut cluster = ClusterServiceClient::new(connection::connect(global).await.ok()?);
    let members = cluster
        .get_status(GetStatusRequest {})
        .await
        .ok()?
        .into_inner()
        .members;
    let newest = members.iter().map(|member| member.feature_level).max()?;
    let own = numbers(tidegate_version::VERSION);
    let older = members.iter().filter(|member| {
        member.reachable && (member.feature_level < newest || numbers(&member.version) < own)
    });
    let older: Vec<_> = older
        .map(|member| {
            format!(
                "node {} ({}, feature level {})",
                member.id, member.version, member.feature_level
            )
        })
        .collect();
    (!older.is_empty()).then(|| format!("not upgraded yet: {}", older.join(", ")))
}

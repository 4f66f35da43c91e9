//! Raises the feature level once every member and every connected edge is upgraded.

use tidegate_control_admin_core::{AdminError, Call, PreparedWrite, WriteCall};
use tidegate_model::{ErrorCode, release, tags::UNTAGGED_ONLY_SINCE};
use tidegate_proto::{admin::v1::RaiseFeatureLevelResponse, raft::v1::PeerEdge};
use tidegate_state::{EnvironmentId, ResourceKind, op::SetFeatureLevel, query};

use super::{doctor::names, level_tags::check_untagged_edges, service::ClusterService};

impl ClusterService {
    /// Raises the level to the lowest of all members. Fails if a member is unreachable: it might
    /// run an older release, which would stop at the first unknown entry.
    pub(super) async fn raise_level(
        &self,
        call: &Call,
    ) -> Result<RaiseFeatureLevelResponse, AdminError> {
        let statuses = self.peers.describe_members().await;
        let members = self.store.consensus().status().members;
        let unreachable: Vec<String> = members
            .iter()
            .filter(|member| !statuses.contains_key(&member.id))
            .map(|member| member.id.to_string())
            .collect();
        if !unreachable.is_empty() {
            let message = format!(
                "node {} is unreachable, so its release is unknown; restart it or remove it first",
                unreachable.join(", node ")
            );
            return Err(AdminError::precondition(
                ErrorCode::MemberUnreachable,
                message,
            ));
        }
        let levels = statuses.values().map(|member| member.node.feature_level);
        let after = levels.min().unwrap_or(1);
        let before = self
            .store
            .read(call, |state| Ok(query::feature_level(state)?))
            .await?;
        if after <= before {
            return Ok(RaiseFeatureLevelResponse {
                before,
                after: before,
            });
        }
        let (edges, is_complete) = self.edges.list_checked().await;
        if !is_complete {
            return Err(AdminError::precondition(
                ErrorCode::MemberUnreachable,
                "a node has not listed its edges, so their releases are unknown; try again",
            ));
        }
        check_edges(edges.iter().map(|(_, edge)| edge), after)?;
        if (before + 1..=after).contains(&UNTAGGED_ONLY_SINCE) {
            let edges: Vec<PeerEdge> = edges.into_iter().map(|(_, edge)| edge).collect();
            self.store
                .read(call, move |state| check_untagged_edges(state, &edges))
                .await?;
        }
        let call = &WriteCall::new(call.clone(), "RaiseFeatureLevel", "", &after.to_be_bytes())?;
        let prepare = move |state: &dyn tidegate_state::StateReader| {
            let mut write = PreparedWrite::default();
            let revision = query::cluster(state)?.map_or(0, |cluster| cluster.revision);
            write.require_revision(ResourceKind::Cluster, EnvironmentId::NONE, "", revision);
            if query::feature_level(state)? < after {
                write.ops.push(SetFeatureLevel { level: after }.into());
            }
            Ok(write)
        };
        self.store.write(call, prepare).await?;
        Ok(RaiseFeatureLevelResponse { before, after })
    }
}

/// Fails if a connected edge lacks `level`. It would reject what needs that level, and keep serving an outdated deployment.
fn check_edges<'a>(
    edges: impl Iterator<Item = &'a PeerEdge>,
    level: u32,
) -> Result<(), AdminError> {
    let outdated: Vec<_> = edges
        .filter(|edge| edge.connected && !edge.stopping)
        .filter(|edge| release::level_of(&edge.version).is_none_or(|own| own < level))
        .map(|edge| format!("{} ({})", edge.edge_id, edge.version))
        .collect();
    if outdated.is_empty() {
        return Ok(());
    }
    let message = format!(
        "feature level {level} needs release {} on all edges; upgrade or stop these first: {}",
        release::version_of(level),
        names(outdated.iter().map(String::as_str))
    );
    Err(AdminError::precondition(ErrorCode::EdgesOutdated, message))
}

#[cfg(test)]
mod tests {
    use release::{MINIMUM, SUPPORTED};

    use super::*;

    #[test]
    fn only_running_edges_without_the_level_hold_it_up() {
        let edge = |id: &str, level| PeerEdge {
            edge_id: id.to_owned(),
            version: release::version_of(level).to_owned(),
            connected: true,
            ..PeerEdge::default()
        };
        let mut edges = vec![
            edge("current", SUPPORTED),
            PeerEdge {
                connected: false,
                ..edge("gone", MINIMUM)
            },
            PeerEdge {
                stopping: true,
                ..edge("draining", MINIMUM)
            },
        ];
        check_edges(edges.iter(), SUPPORTED).unwrap();

        edges.extend([edge("a", MINIMUM), edge("b", MINIMUM)]);
        check_edges(edges.iter(), MINIMUM).unwrap();
        let error = check_edges(edges.iter(), SUPPORTED)
            .unwrap_err()
            .to_string();
        let version = release::version_of(MINIMUM);
        assert!(
            error.ends_with(&format!("first: a ({version}), b ({version})")),
            "{error}"
        );
    }
}

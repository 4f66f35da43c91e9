//! Raises the feature level once every member is upgraded.

use tidegate_control_admin_core::{AdminError, Call, PreparedWrite, WriteCall};
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::RaiseFeatureLevelResponse;
use tidegate_state::{EnvironmentId, ResourceKind, op::SetFeatureLevel, query};

use super::service::ClusterService;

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

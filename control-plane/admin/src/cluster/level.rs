//! Raising the feature level once every member is upgraded.

use tidegate_proto::admin::v1::RaiseFeatureLevelResponse;
use tidegate_state::{ResourceKind, op::SetFeatureLevel, query};

use super::service::ClusterService;
use crate::{Call, Decision, Fault, Intent};

impl ClusterService {
    /// Raises the level to the lowest of all members. A member that does not answer may be of an older release, which
    /// would stop at the first entry it does not know: then nothing is raised.
    pub(super) async fn raise_level(
        &self,
        call: &Call,
    ) -> Result<RaiseFeatureLevelResponse, Fault> {
        let described = self.peers.describe_members().await;
        let members = self.store.consensus().status().members;
        let silent: Vec<String> = members
            .iter()
            .filter(|member| !described.contains_key(&member.id))
            .map(|member| member.id.to_string())
            .collect();
        if !silent.is_empty() {
            let message = format!(
                "node {} does not answer, so nobody knows its release; bring it back or remove it first",
                silent.join(", node ")
            );
            return Err(Fault::refused("MEMBER_UNREACHABLE", message));
        }
        let levels = described.values().map(|member| member.node.feature_level);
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
        let intent = Intent::new(call, "RaiseFeatureLevel", "", &after.to_be_bytes())?;
        let decide = move |state: &dyn tidegate_state::StateReader| {
            let mut decision = Decision::default();
            let revision = query::cluster(state)?.map_or(0, |cluster| cluster.revision);
            decision.relies_on(ResourceKind::Cluster, "", "", revision);
            if query::feature_level(state)? < after {
                decision.ops.push(SetFeatureLevel { level: after }.into());
            }
            Ok(decision)
        };
        self.store.write(call, &intent, decide).await?;
        Ok(RaiseFeatureLevelResponse { before, after })
    }
}

//! The write rule, and its findings.

use std::sync::Arc;

use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule, asset_kinds::asset_kind, impact::Cause,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_impact::{Finding, FindingKind, Subject};
use tidegate_model::Kind;
use tidegate_state::query;

use super::{edges::Edges, waves};
use crate::{
    assets::{ClusterChange, changes_of, cluster_changes},
    impact::Audience,
};

/// The most edges that a finding names.
const NAMED_MAX: usize = 20;

const CONSUMERS: &str = "In a switch, consumer groups rejoin at their committed offsets in the new cluster, or else follow \
                         auto.offset.reset. Stop consumers without a group first, or they skip or repeat records with no error. \
                         Restart transactional producers. Records and offsets are not copied";
const DISCONNECTED: &str = "disconnected edges keep the old Kafka cluster until they return";

/// Reports each change of a cluster, and keeps rollouts from splitting a tenant. It must follow `ChangeImpact`.
pub struct KafkaSwitches(pub Option<Arc<EdgeDirectory>>);

impl WriteRule for KafkaSwitches {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        let scope = &write.prepared.impact;
        let ops = scope.assumed.iter().chain(&write.prepared.ops);
        let mut found = Vec::new();
        for (environment, changes) in changes_of(ops, scope.includes_drafts) {
            match cluster_changes(write.state, environment, changes) {
                // Only waves depend on the result. Any other write may be the one that repairs an API.
                Err(error) if !write.prepared.ops.iter().any(waves::starts_rollout) => {
                    tracing::warn!(?error, "cannot compare the Kafka clusters of a write");
                }
                changes => found.extend(changes?),
            }
        }
        let edges = match &self.0 {
            Some(directory) if !found.is_empty() => Edges::list(directory, write.call)?,
            _ => Edges::default(),
        };
        for change in &found {
            let moving = edges.moving(write.state, change)?;
            waves::keep_tenants_whole(write, change, &moving)?;
            report(write, change, &edges)?;
        }
        Ok(())
    }
}

fn report(
    write: &mut PendingWrite<'_>,
    change: &ClusterChange,
    edges: &Edges,
) -> Result<(), AdminError> {
    let Some(api) = query::api(write.state, &change.environment, &change.api)? else {
        return Ok(());
    };
    let mut clauses = vec![format!(
        "the Kafka cluster {}. {CONSUMERS}",
        change.switch.describe()
    )];
    let disconnected = edges.disconnected(write.state, change)?;
    if !disconnected.is_empty() {
        let mut names = Vec::from_iter(disconnected.iter().take(NAMED_MAX).cloned());
        let more = disconnected.len() - names.len();
        names.extend((more > 0).then(|| format!("and {more} more")));
        clauses.push(format!("{DISCONNECTED}: {}", names.join(", ")));
    }
    // These findings count no subscribers.
    let audience = Audience::read(write, &change.environment, &api.value, &mut 0)?;
    let kind = change.cause.asset.map_or(Kind::Api, asset_kind);
    let cause = Cause::new(kind.manifest_kind(), &change.cause.id);
    let assessment = write.notices.impacts.entry(cause).or_default();
    for clause in clauses {
        let finding = Finding::new(FindingKind::ClusterChanges, Subject::Api, &clause);
        assessment.add(audience.describe(finding));
    }
    Ok(())
}

//! The write rule, and its findings.

use std::sync::Arc;

use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule, asset_kinds::asset_kind, impact::Cause,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_impact::{Finding, FindingKind, Subject};
use tidegate_model::Kind;
use tidegate_state::{level, query};

use super::{edges::Edges, waves};
use crate::{
    assets::{ClusterChange, changes_of, cluster_changes},
    impact::{Audience, reject_breaking},
};

/// The most edges that a finding names.
const NAMED_MAX: usize = 20;

const CONSUMERS: &str = "In a switch, consumer groups rejoin at their committed offsets in the new cluster, or else follow \
                         auto.offset.reset. Stop consumers without a group first, or they skip or repeat records with no error. \
                         Restart transactional producers. Records and offsets are not copied";
const DISCONNECTED: &str = "disconnected edges keep the old Kafka cluster until they return";
const OLDER: &str = "edges before 0.3.0 keep the old Kafka cluster if the API has several endpoints, tenants or another \
                     new setting, and otherwise let running clients skip or lose records. Upgrade or stop them first";
const UNRECORDED: &str = "before `tidegate cluster raise-level`, an edge that starts or restarts does not learn of the \
                          switch. Stop transactional producers before it and restart all clients after it, or they can skip or lose records";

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
    for (clause, ids) in [
        (DISCONNECTED, edges.disconnected(write.state, change)?),
        (OLDER, edges.older(write.state, change)?),
    ] {
        let mut names = Vec::from_iter(ids.iter().take(NAMED_MAX).cloned());
        let more = ids.len() - names.len();
        names.extend((more > 0).then(|| format!("and {more} more")));
        clauses.extend((!ids.is_empty()).then(|| format!("{clause}: {}", names.join(", "))));
    }
    if query::feature_level(write.state)? < level::SWITCH_TIMES {
        clauses.push(UNRECORDED.to_owned());
    }
    // These findings count no subscribers.
    let audience = Audience::read(write, &change.environment, &api.value, &mut 0)?;
    let kind = change.cause.asset.map_or(Kind::Api, asset_kind);
    let cause = Cause::new(kind.manifest_kind(), &change.cause.id);
    let is_guarded = write.prepared.impact.guarded.contains(&cause);
    let assessment = write.notices.impacts.entry(cause).or_default();
    for clause in clauses {
        let can_lose = clause.starts_with(OLDER) || clause == UNRECORDED;
        let is_breaking = can_lose && change.switch.is_certain();
        let finding = Finding::new(FindingKind::ClusterChanges, Subject::Api, &clause);
        assessment.add(audience.describe(finding.breaking(is_breaking)));
        assessment.needs_allow_breaking |= is_guarded && is_breaking;
    }
    if assessment.needs_allow_breaking && !write.prepared.impact.is_preview {
        reject_breaking(assessment.render().findings.into_iter())?;
    }
    Ok(())
}

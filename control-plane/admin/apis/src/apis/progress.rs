//! Watches a deployment until every entitled edge has activated or rejected it.

use std::{collections::BTreeSet, pin::pin, sync::Arc, time::Duration};

use tidegate_control_admin_core::{
    AdminError, Call, Store,
    asset_kinds::stored_kind,
    entitlement::{Entitlement, is_revoked, written_tags},
    lookup,
};
use tidegate_control_distribution::{
    edges::{EdgeDirectory, ObjectStatus, object_status},
    rollouts::Rollout,
};
use tidegate_control_rights::Principal;
use tidegate_model::{AssetKind, ErrorCode, SECRET_UNAVAILABLE};
use tidegate_proto::{
    admin::v1::{
        DeploymentProgress, EdgeProgress, EdgeRefusal, WatchDeploymentRequest, edge_progress::Phase,
    },
    raft::v1::PeerEdge,
    sync::v1::Waves,
};
use tidegate_state::{DeploymentRecord, EnvironmentId, RolloutSubject, StateReader, query};
use tidegate_sync::waves::EdgeLabels;
use tidegate_telemetry::clock::now_ms;
use tokio::{sync::mpsc, time::timeout_at};
use tonic::Status;

use super::dependent_progress::{self, Dependent};
use crate::deployments;

/// An edge that is disconnected for longer is not waited for. An edge that switches nodes backs off
/// for up to 5 s before each attempt.
const ABSENT_AFTER: Duration = Duration::from_secs(10);
/// How often a waiting watcher's token and rights are checked.
const ACCESS_CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Shown for a rejection whose message is neither listed nor recorded yet.
const UNKNOWN_REASON: &str =
    "one of many objects that the edge rejected; see its log for the reason";

/// A deployment and the edges entitled to it.
#[derive(Debug, Clone)]
pub(super) struct Target {
    environment: EnvironmentId,
    subject: RolloutSubject,
    record: DeploymentRecord,
    entitlement: Entitlement,
    is_stopped: bool,
    /// During its rollout, the waves that have started.
    waves: Option<Waves>,
    dependents: Arc<Vec<Dependent>>,
}

impl Target {
    /// Reads the deployment again. A rollout moves its revision to that of the last change which edges receive.
    fn refreshed(mut self, state: &dyn StateReader) -> Result<Self, AdminError> {
        let (environment, id) = (&self.environment, &self.record.api_id);
        let Some(mut record) = query::deployment(state, environment, id, self.record.number)?
        else {
            return Ok(self);
        };
        let changed = if record.is_candidate {
            let rollout = Rollout::read(state, environment, &self.subject)?;
            self.waves = rollout.map(|rollout| rollout.value.started_waves());
            query::live(
                state,
                environment,
                &self.subject.waves_kind(),
                &self.subject.id,
            )?
        } else {
            let live = query::live(state, environment, self.subject.kind(), &self.subject.id)?;
            live.filter(|live| live.value.object_hash == record.object_hash)
        };
        record.revision = record.revision.max(changed.map_or(0, |live| live.revision));
        Ok(Self { record, ..self })
    }

    /// Returns false for an edge that a rollout has not reached.
    fn is_meant_for(&self, edge: &PeerEdge) -> bool {
        self.waves.as_ref().is_none_or(|waves| {
            let labels = EdgeLabels::new(
                &edge.edge_id,
                &edge.region,
                edge.tags.iter().cloned().collect(),
            )
            .with_tenant(&edge.tenant);
            labels.first_wave(waves).is_some()
        })
    }
}

/// Reads the deployment to watch; `number` must be in the history.
pub(super) fn target(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    request: &WatchDeploymentRequest,
) -> Result<Target, AdminError> {
    let mut is_stopped = false;
    let (subject, record) = match request.asset_kind.as_str() {
        "" => {
            let stored = lookup::api(state, environment, &request.api)?;
            let record = lookup::deployment(state, environment, &stored.value, request.number)?;
            is_stopped = !stored.value.started;
            (RolloutSubject::api(&stored.value.id), record)
        }
        kind => {
            let kind: AssetKind = kind
                .parse()
                .map_err(|_unknown| AdminError::field("asset_kind", "a kind of asset"))?;
            let stored = lookup::asset(state, environment, kind, &request.api)?;
            let owner = stored_kind(kind).owner(&stored.value.id);
            let record = query::deployment(state, environment, &owner, request.number)?;
            let missing = || format!("{}/{}", stored.value.name, request.number);
            let record = record.ok_or_else(|| AdminError::not_found("deployment", &missing()))?;
            (
                RolloutSubject::new(stored_kind(kind), &stored.value.id),
                record,
            )
        }
    };
    let live = query::live(state, environment, subject.kind(), &subject.id)?;
    let live = live.map(|live| live.value).unwrap_or_default();
    Ok(Target {
        dependents: Arc::new(dependent_progress::dependents(
            state,
            principal,
            environment,
            &subject,
        )?),
        environment: environment.to_owned(),
        subject,
        record,
        entitlement: Entitlement::new(environment, live),
        is_stopped,
        waves: None,
    })
}

/// Sends the progress on every change, until the deployment settles, the deadline passes or the client
/// disconnects.
pub(super) async fn follow(
    store: Store,
    edges: Arc<EdgeDirectory>,
    call: Call,
    target: Target,
    out: mpsc::Sender<Result<DeploymentProgress, Status>>,
) {
    let mut last = None;
    let mut notifier = edges.change_notifier();
    let mut rejected = pin!(until_rejected(&store, &call));
    loop {
        match current_progress(&store, &edges, &call, &target).await {
            Err(error) => {
                let _ = out.send(Err(error.into())).await;
                return;
            }
            Ok(progress) => {
                let settled = progress.settled;
                if last.as_ref() != Some(&progress) {
                    last = Some(progress.clone());
                    if out.send(Ok(progress)).await.is_err() {
                        return;
                    }
                }
                if settled {
                    return;
                }
            }
        }
        tokio::select! {
            _ = out.closed() => return,
            error = &mut rejected => {
                let _ = out.send(Err(error.into())).await;
                return;
            }
            waited = timeout_at(call.deadline.at(), notifier.next()) => {
                if waited.is_err() {
                    let _ = out.send(Err(AdminError::Deadline.into())).await;
                    return;
                }
            }
        }
    }
}

/// Returns once the caller has lost the right to the call.
async fn until_rejected(store: &Store, call: &Call) -> AdminError {
    loop {
        tokio::time::sleep(ACCESS_CHECK_INTERVAL).await;
        let caller = call.identity.clone();
        if let Err(error) = store
            .read_local(call, move |state| Ok(caller.check(state, now_ms())?))
            .await
        {
            return error;
        }
    }
}

async fn current_progress(
    store: &Store,
    edges: &EdgeDirectory,
    call: &Call,
    target: &Target,
) -> Result<DeploymentProgress, AdminError> {
    let watched = target.clone();
    let target = &store
        .read_local(call, move |state| watched.refreshed(state))
        .await?;
    let recorded = target.record.rejections.iter();
    let rejections: Vec<EdgeRefusal> = recorded.map(deployments::rejection).collect();
    let now_ms = now_ms();
    let relations = edges.filter_map(|edge| edge_relation(target, edge, &rejections, now_ms));
    let relations = timeout_at(call.deadline.at(), relations).await;
    let mut relations = relations.map_err(|_elapsed| AdminError::Deadline)?;
    let state = store.consensus().state();
    for edge_relation in &mut relations {
        if let EdgeRelation::Entitled {
            edge_progress,
            connected: false,
        } = edge_relation
            && !edge_progress.absent
        {
            edge_progress.absent = is_revoked(&state, &edge_progress.edge_id)?;
        }
    }
    Ok(progress(target, relations))
}

/// How an edge of the environment relates to the deployment.
#[derive(Debug, Clone, PartialEq)]
enum EdgeRelation {
    Entitled {
        edge_progress: EdgeProgress,
        connected: bool,
    },
    /// The edge is connected, but these tags exclude the API.
    Excluded(String),
}

/// Classifies an edge; returns `None` if it is irrelevant to the deployment.
fn edge_relation(
    target: &Target,
    edge: &PeerEdge,
    rejections: &[EdgeRefusal],
    now_ms: u64,
) -> Option<EdgeRelation> {
    let connected = edge.connected;
    if !target.entitlement.includes(edge) {
        let is_candidate = connected && edge.environment == target.environment;
        return is_candidate.then(|| EdgeRelation::Excluded(written_tags(edge).join(",")));
    }
    let mut edge_progress = edge_progress(target, edge, rejections);
    let unseen_for = Duration::from_millis(now_ms.saturating_sub(edge.last_seen_ms));
    let is_awaited =
        edge_progress.phase() == Phase::Pending && !edge.rejected && unseen_for <= ABSENT_AFTER;
    edge_progress.absent = !connected && !is_awaited;
    Some(EdgeRelation::Entitled {
        edge_progress,
        connected,
    })
}

fn progress(target: &Target, relations: Vec<EdgeRelation>) -> DeploymentProgress {
    let (mut edges, mut other_edge_tags) = (Vec::new(), BTreeSet::new());
    for edge_relation in relations {
        match edge_relation {
            EdgeRelation::Entitled { edge_progress, .. } => edges.push(edge_progress),
            EdgeRelation::Excluded(tags) => {
                other_edge_tags.insert(tags);
            }
        }
    }
    edges.sort_by(|a, b| a.edge_id.cmp(&b.edge_id));
    let is_settled = |edge: &EdgeProgress| edge.absent || edge.phase() != Phase::Pending;
    let plans = target.entitlement.plan_tags.iter();
    let plan_tags: BTreeSet<_> = plans.clone().flat_map(|plan| plan.iter()).collect();
    let required: BTreeSet<_> = plans.flat_map(|plan| plan.required().iter()).collect();
    DeploymentProgress {
        settled: edges.iter().all(is_settled) && !target.record.is_candidate,
        rolling_out: target.record.is_candidate,
        edges,
        tags: target.entitlement.tags.iter().cloned().collect(),
        plan_tags: plan_tags.into_iter().cloned().collect(),
        required_tags: required.into_iter().cloned().collect(),
        other_edge_tags: other_edge_tags.into_iter().collect(),
        stopped: target.is_stopped,
    }
}

fn edge_progress(target: &Target, edge: &PeerEdge, rejections: &[EdgeRefusal]) -> EdgeProgress {
    let status = object_status(edge, &target.record.object_hash);
    let recorded = rejections
        .iter()
        .find(|rejection| rejection.edge_id == edge.edge_id);
    let rejection = match status {
        ObjectStatus::Pending => None,
        // When an edge rejects many objects, only the first rejections carry a message.
        ObjectStatus::Rejected(Some(nack)) if nack.message.is_empty() && recorded.is_some() => {
            recorded.cloned()
        }
        ObjectStatus::Rejected(Some(nack)) => Some(EdgeRefusal {
            edge_id: edge.edge_id.clone(),
            code: nack.code.clone(),
            path: nack.path.clone(),
            message: match nack.message.as_str() {
                "" => UNKNOWN_REASON,
                message => message,
            }
            .to_owned(),
            time_ms: edge.last_seen_ms,
        }),
        // When an edge rejects many objects, only the first are listed.
        ObjectStatus::Rejected(None) => {
            let unlisted = || EdgeRefusal {
                edge_id: edge.edge_id.clone(),
                code: ErrorCode::ObjectRejected.to_string(),
                message: UNKNOWN_REASON.to_owned(),
                time_ms: edge.last_seen_ms,
                ..EdgeRefusal::default()
            };
            Some(recorded.cloned().unwrap_or_else(unlisted))
        }
        // A connected edge has reported all its current rejections. A recorded one may be obsolete
        // after an upgrade, and is obsolete if it was for a secret.
        ObjectStatus::Accepted => recorded
            .filter(|recorded| !edge.connected && recorded.code != SECRET_UNAVAILABLE)
            .cloned(),
    };
    let revision = target.record.revision;
    let is_active = edge.active_revision >= revision;
    let is_unusable = !is_active && edge.unusable_revision >= revision;
    let rejection = rejection.or_else(|| is_unusable.then(|| version_rejection(edge)));
    let rejection = rejection
        .or_else(|| dependent_progress::rejection(&target.dependents, &target.record, edge));
    let rejection = withdrawal(&target.record, edge).or(rejection);
    let phase = if rejection.is_some() {
        Phase::Refused
    } else if is_active && status != ObjectStatus::Pending && target.is_meant_for(edge) {
        Phase::Active
    } else {
        Phase::Pending
    };
    EdgeProgress {
        edge_id: edge.edge_id.clone(),
        phase: phase.into(),
        refusal: rejection,
        absent: false,
    }
}

/// Reports a rollout that was rolled back as a rejection, so that clients which know no rollouts see it fail.
fn withdrawal(record: &DeploymentRecord, edge: &PeerEdge) -> Option<EdgeRefusal> {
    (!record.withdrawn_reason.is_empty()).then(|| EdgeRefusal {
        edge_id: edge.edge_id.clone(),
        code: ErrorCode::RolledBack.to_string(),
        message: record.withdrawn_reason.clone(),
        time_ms: edge.last_seen_ms,
        ..EdgeRefusal::default()
    })
}

/// Returns the rejection for an edge that rejected the whole version containing the deployment.
fn version_rejection(edge: &PeerEdge) -> EdgeRefusal {
    EdgeRefusal {
        edge_id: edge.edge_id.clone(),
        code: ErrorCode::VersionRejected.to_string(),
        message: edge.last_refusal.clone(),
        time_ms: edge.last_seen_ms,
        ..EdgeRefusal::default()
    }
}

#[cfg(test)]
mod tests {
    use tidegate_proto::raft::v1::PeerNack;
    use tidegate_state::{LiveRecord, TagSet};

    use super::*;

    fn target() -> Target {
        Target {
            environment: "DEFAULT".into(),
            record: DeploymentRecord {
                api_id: "a".to_owned(),
                revision: 10,
                object_hash: vec![1; 32].into(),
                ..DeploymentRecord::default()
            },
            entitlement: Entitlement::new(
                &"DEFAULT".into(),
                LiveRecord {
                    tags: vec!["eu".to_owned()],
                    plan_tags: vec![TagSet::default()],
                    ..LiveRecord::default()
                },
            ),
            is_stopped: false,
            waves: None,
            subject: RolloutSubject::api("echo"),
            dependents: Arc::default(),
        }
    }

    fn edge(id: &str, tag: &str, active_revision: u64) -> PeerEdge {
        PeerEdge {
            edge_id: id.to_owned(),
            environment: "DEFAULT".to_owned(),
            tags: vec![tag.to_owned()],
            connected: true,
            active_revision,
            ..PeerEdge::default()
        }
    }

    fn progress_of(edges: &[PeerEdge], rejections: &[EdgeRefusal]) -> DeploymentProgress {
        let relations = edges
            .iter()
            .filter_map(|edge| edge_relation(&target(), edge, rejections, u64::MAX));
        progress(&target(), relations.collect())
    }

    #[test]
    fn recorded_rejection_counts_only_while_disconnected() {
        let rejections = [EdgeRefusal {
            edge_id: "1".to_owned(),
            ..EdgeRefusal::default()
        }];
        let phase = |connected| {
            let edge = PeerEdge {
                connected,
                ..edge("1", "eu", 10)
            };
            progress_of(&[edge], &rejections).edges[0].phase()
        };
        assert_eq!((phase(false), phase(true)), (Phase::Refused, Phase::Active));
    }

    #[test]
    fn edge_that_got_its_secret_stays_active_when_it_disconnects() {
        let rejections = [EdgeRefusal {
            edge_id: "1".to_owned(),
            code: SECRET_UNAVAILABLE.to_owned(),
            ..EdgeRefusal::default()
        }];
        let edge = PeerEdge {
            connected: false,
            ..edge("1", "eu", 10)
        };
        assert_eq!(
            progress_of(&[edge], &rejections).edges[0].phase(),
            Phase::Active
        );
    }

    #[test]
    fn settles_when_all_entitled_edges_report() {
        let check = |edges: &[PeerEdge], phases: &[Phase], settled: bool| {
            let progress = progress_of(edges, &[]);
            let found: Vec<Phase> = progress.edges.iter().map(EdgeProgress::phase).collect();
            assert_eq!((found.as_slice(), progress.settled), (phases, settled));
        };
        check(&[], &[], true);
        check(&[edge("1", "us", 0)], &[], true);
        check(&[edge("1", "eu", 9)], &[Phase::Pending], false);
        check(
            &[edge("1", "eu", 10), edge("2", "eu", 12)],
            &[Phase::Active, Phase::Active],
            true,
        );
        let away = PeerEdge {
            connected: false,
            ..edge("1", "eu", 3)
        };
        check(&[away], &[Phase::Pending], true);
        let moving = PeerEdge {
            connected: false,
            last_seen_ms: u64::MAX,
            ..edge("1", "eu", 3)
        };
        check(&[moving], &[Phase::Pending], false);
        let nack = |hash: u8| PeerNack {
            kind: "api".to_owned(),
            id: "a".to_owned(),
            object_hash: vec![hash; 32].into(),
            ..PeerNack::default()
        };
        let rejection = PeerEdge {
            nacks: vec![nack(1)],
            ..edge("1", "eu", 10)
        };
        check(&[rejection], &[Phase::Refused], true);
        let unlisted = PeerEdge {
            refused: vec![1; 32].into(),
            ..edge("1", "eu", 10)
        };
        check(&[unlisted], &[Phase::Refused], true);
        let older = PeerEdge {
            nacks: vec![nack(2)],
            ..edge("1", "eu", 10)
        };
        check(&[older], &[Phase::Active], true);
    }

    #[test]
    fn disconnected_edge_is_absent_after_grace_period() {
        let moving = PeerEdge {
            connected: false,
            last_seen_ms: u64::MAX,
            ..edge("1", "eu", 3)
        };
        let changed = |change: fn(&mut PeerEdge)| {
            let mut edge = moving.clone();
            change(&mut edge);
            let progress = progress_of(&[edge], &[]);
            (progress.edges[0].absent, progress.settled)
        };
        assert_eq!(changed(|_| {}), (false, false));
        assert_eq!(changed(|edge| edge.last_seen_ms -= 11_000), (true, true));
        assert_eq!(changed(|edge| edge.rejected = true), (true, true));
        assert_eq!(changed(|edge| edge.active_revision = 10), (true, true));
    }

    #[test]
    fn version_rejection_applies_to_all_deployments() {
        let phase = |active_revision, unusable_revision| {
            let edge = PeerEdge {
                unusable_revision,
                last_refusal: "INCOMPATIBLE: no".to_owned(),
                ..edge("1", "eu", active_revision)
            };
            let progress = progress_of(&[edge], &[]);
            let rejection = progress.edges[0].refusal.as_ref();
            let message = rejection.map(|rejection| rejection.message.clone());
            (progress.edges[0].phase(), progress.settled, message)
        };
        let why = Some("INCOMPATIBLE: no".to_owned());
        assert_eq!(phase(9, 10), (Phase::Refused, true, why.clone()));
        assert_eq!(phase(9, 12), (Phase::Refused, true, why));
        assert_eq!(phase(8, 9), (Phase::Pending, false, None));
        assert_eq!(phase(10, 12), (Phase::Active, true, None));
    }
}

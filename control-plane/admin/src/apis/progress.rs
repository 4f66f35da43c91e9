//! How far a deployment is on the edges: watched until all entitled ones have it or refused it.

use std::{collections::BTreeSet, time::Duration};

use tidegate_control_distribution::edges::{EdgeDirectory, refuses};
use tidegate_model::AssetKind;
use tidegate_proto::{
    admin::v1::{
        DeploymentProgress, EdgeProgress, EdgeRefusal, WatchDeploymentRequest, edge_progress::Phase,
    },
    raft::v1::PeerEdge,
};
use tidegate_state::{DeploymentRecord, StateReader, query};
use tidegate_telemetry::clock::now_ms;
use tokio::{sync::mpsc, time::timeout_at};
use tonic::Status;

use super::render;
use crate::{
    Call, Fault, Store, assets::stored_kind, edges::is_revoked, entitlement::Entitlement, lookup,
    resource,
};

/// An edge that is disconnected for longer is not waited for. One that changes nodes pauses for up to 5 s before each attempt.
const GONE_AFTER: Duration = Duration::from_secs(10);

/// A deployment and who should have it.
#[derive(Debug, Clone)]
pub(super) struct Target {
    environment: String,
    /// Object kind and id.
    object: (&'static str, String),
    record: DeploymentRecord,
    entitlement: Entitlement,
    is_stopped: bool,
}

/// Reads what is watched; `number` must be in the history.
pub(super) fn target(
    state: &dyn StateReader,
    environment: &str,
    request: &WatchDeploymentRequest,
) -> Result<Target, Fault> {
    let mut is_stopped = false;
    let (kind, id, record) = match request.asset_kind.as_str() {
        "" => {
            let stored = lookup::api(state, environment, &request.api)?;
            let record = lookup::deployment(state, environment, &stored.value, request.number)?;
            is_stopped = !stored.value.started;
            ("api", stored.value.id, record)
        }
        kind => {
            let kind: AssetKind = kind
                .parse()
                .map_err(|_unknown| Fault::field("asset_kind", "a kind of asset"))?;
            let stored = resource::find(state, environment, kind, &request.api)?;
            let owner = stored_kind(kind).owner(&stored.value.id);
            let record = query::deployment(state, environment, &owner, request.number)?;
            let missing = || format!("{}/{}", stored.value.name, request.number);
            let record = record.ok_or_else(|| Fault::not_found("deployment", &missing()))?;
            (kind.as_str(), stored.value.id, record)
        }
    };
    let live = query::live(state, environment, kind, &id)?;
    let live = live.map(|live| live.value).unwrap_or_default();
    Ok(Target {
        environment: environment.to_owned(),
        object: (kind, id),
        record,
        entitlement: Entitlement::new(environment, live),
        is_stopped,
    })
}

/// Sends the progress whenever it changes, until it is settled, the deadline passes or nobody listens.
pub(super) async fn follow(
    store: Store,
    edges: std::sync::Arc<EdgeDirectory>,
    call: Call,
    target: Target,
    out: mpsc::Sender<Result<DeploymentProgress, Status>>,
) {
    let mut last = None;
    let mut lookout = edges.lookout();
    loop {
        match look(&store, &edges, &call, &target).await {
            Err(fault) => {
                let _ = out.send(Err(fault.into())).await;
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
            waited = timeout_at(call.deadline.at(), lookout.next()) => {
                if waited.is_err() {
                    let _ = out.send(Err(Fault::Deadline.into())).await;
                    return;
                }
            }
        }
    }
}

async fn look(
    store: &Store,
    edges: &EdgeDirectory,
    call: &Call,
    target: &Target,
) -> Result<DeploymentProgress, Fault> {
    let Target {
        environment,
        record,
        ..
    } = target.clone();
    let number = record.number;
    let recorded = store
        .read_local(call, move |state| {
            Ok(query::deployment(
                state,
                &environment,
                &record.api_id,
                number,
            )?)
        })
        .await?;
    let recorded = recorded.map(|record| record.refusals).unwrap_or_default();
    let refusals: Vec<EdgeRefusal> = recorded.iter().map(render::refusal).collect();
    let now_ms = now_ms();
    let standings = edges.pick(|edge| standing(target, edge, &refusals, now_ms));
    let standings = timeout_at(call.deadline.at(), standings).await;
    let mut standings = standings.map_err(|_elapsed| Fault::Deadline)?;
    let state = store.consensus().state();
    for standing in &mut standings {
        if let Standing::Entitled {
            step,
            connected: false,
        } = standing
            && !step.absent
        {
            step.absent = is_revoked(&state, &step.edge_id)?;
        }
    }
    Ok(progress(target, standings))
}

/// How an edge of the environment relates to the deployment.
#[derive(Debug, Clone, PartialEq)]
enum Standing {
    Entitled {
        step: EdgeProgress,
        connected: bool,
    },
    /// It is connected, and these tags of it exclude the API.
    Excluded(String),
}

/// `None` if the edge is of no interest for the deployment.
fn standing(
    target: &Target,
    edge: &PeerEdge,
    refusals: &[EdgeRefusal],
    now_ms: u64,
) -> Option<Standing> {
    let connected = edge.connected;
    if !target.entitlement.includes(edge) {
        let is_candidate = connected && edge.environment == target.environment;
        return is_candidate.then(|| Standing::Excluded(edge.tags.join(",")));
    }
    let mut step = step(target, edge, refusals);
    let silent = Duration::from_millis(now_ms.saturating_sub(edge.last_seen_ms));
    let is_awaited = step.phase() == Phase::Pending && !edge.rejected && silent <= GONE_AFTER;
    step.absent = !connected && !is_awaited;
    Some(Standing::Entitled { step, connected })
}

fn progress(target: &Target, standings: Vec<Standing>) -> DeploymentProgress {
    let (mut edges, mut other_edge_tags) = (Vec::new(), BTreeSet::new());
    for standing in standings {
        match standing {
            Standing::Entitled { step, .. } => edges.push(step),
            Standing::Excluded(tags) => {
                other_edge_tags.insert(tags);
            }
        }
    }
    edges.sort_by(|a, b| a.edge_id.cmp(&b.edge_id));
    let is_settled = |edge: &EdgeProgress| edge.absent || edge.phase() != Phase::Pending;
    let plan_tags: BTreeSet<_> = target.entitlement.plan_tags.iter().flatten().collect();
    DeploymentProgress {
        settled: edges.iter().all(is_settled),
        edges,
        tags: target.entitlement.tags.iter().cloned().collect(),
        plan_tags: plan_tags.into_iter().cloned().collect(),
        other_edge_tags: other_edge_tags.into_iter().collect(),
        stopped: target.is_stopped,
    }
}

fn step(target: &Target, edge: &PeerEdge, refusals: &[EdgeRefusal]) -> EdgeProgress {
    let nack = edge.nacks.iter().find(|nack| {
        nack.kind == target.object.0
            && nack.id == target.object.1
            && nack.object_hash == target.record.object_hash
    });
    let recorded = refusals
        .iter()
        .find(|refusal| refusal.edge_id == edge.edge_id);
    let refusal = match nack {
        // Of many refusals only the first are told with their texts.
        Some(nack) if nack.message.is_empty() && recorded.is_some() => recorded.cloned(),
        Some(nack) => Some(EdgeRefusal {
            edge_id: edge.edge_id.clone(),
            code: nack.code.clone(),
            path: nack.path.clone(),
            message: nack.message.clone(),
            time_ms: edge.last_seen_ms,
        }),
        // It refuses many: only the first of them are listed.
        None if refuses(edge, &target.record.object_hash) => {
            let unlisted = || EdgeRefusal {
                edge_id: edge.edge_id.clone(),
                code: "OBJECT_REFUSED".to_owned(),
                message: "one of many that the edge cannot use; its log says why".to_owned(),
                time_ms: edge.last_seen_ms,
                ..EdgeRefusal::default()
            };
            Some(recorded.cloned().unwrap_or_else(unlisted))
        }
        // An edge that is connected has said all that it refuses now; what it refused once may be fine after an upgrade.
        None => recorded.filter(|_| !edge.connected).cloned(),
    };
    let revision = target.record.revision;
    let is_active = edge.active_revision >= revision;
    let is_unusable = !is_active && edge.unusable_revision >= revision;
    let refusal = refusal.or_else(|| is_unusable.then(|| refusal_of_all(edge)));
    let phase = if refusal.is_some() {
        Phase::Refused
    } else if is_active {
        Phase::Active
    } else {
        Phase::Pending
    };
    EdgeProgress {
        edge_id: edge.edge_id.clone(),
        phase: phase.into(),
        refusal,
        absent: false,
    }
}

/// The edge cannot use the version that has the deployment, whatever in it is the reason.
fn refusal_of_all(edge: &PeerEdge) -> EdgeRefusal {
    EdgeRefusal {
        edge_id: edge.edge_id.clone(),
        code: "VERSION_REFUSED".to_owned(),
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
            environment: "DEFAULT".to_owned(),
            object: ("api", "a".to_owned()),
            record: DeploymentRecord {
                api_id: "a".to_owned(),
                revision: 10,
                object_hash: vec![1; 32].into(),
                ..DeploymentRecord::default()
            },
            entitlement: Entitlement::new(
                "DEFAULT",
                LiveRecord {
                    tags: vec!["eu".to_owned()],
                    plan_tags: vec![TagSet::default()],
                    ..LiveRecord::default()
                },
            ),
            is_stopped: false,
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

    fn progress_of(edges: &[PeerEdge], refusals: &[EdgeRefusal]) -> DeploymentProgress {
        let standings = edges
            .iter()
            .filter_map(|edge| standing(&target(), edge, refusals, u64::MAX));
        progress(&target(), standings.collect())
    }

    #[test]
    fn what_an_edge_refused_once_counts_only_while_it_is_away() {
        let refusals = [EdgeRefusal {
            edge_id: "1".to_owned(),
            ..EdgeRefusal::default()
        }];
        let phase = |connected| {
            let edge = PeerEdge {
                connected,
                ..edge("1", "eu", 10)
            };
            progress_of(&[edge], &refusals).edges[0].phase()
        };
        assert_eq!((phase(false), phase(true)), (Phase::Refused, Phase::Active));
    }

    #[test]
    fn a_deployment_is_settled_when_every_entitled_edge_has_spoken() {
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
        let refused = PeerEdge {
            nacks: vec![nack(1)],
            ..edge("1", "eu", 10)
        };
        check(&[refused], &[Phase::Refused], true);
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
    fn a_disconnected_edge_is_absent_unless_it_may_be_changing_nodes() {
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
    fn an_edge_that_cannot_use_a_version_refuses_all_deployments_in_it() {
        let phase = |active_revision, unusable_revision| {
            let edge = PeerEdge {
                unusable_revision,
                last_refusal: "INCOMPATIBLE: no".to_owned(),
                ..edge("1", "eu", active_revision)
            };
            let progress = progress_of(&[edge], &[]);
            let refusal = progress.edges[0].refusal.as_ref();
            let message = refusal.map(|refusal| refusal.message.clone());
            (progress.edges[0].phase(), progress.settled, message)
        };
        let why = Some("INCOMPATIBLE: no".to_owned());
        assert_eq!(phase(9, 10), (Phase::Refused, true, why.clone()));
        assert_eq!(phase(9, 12), (Phase::Refused, true, why));
        assert_eq!(phase(8, 9), (Phase::Pending, false, None));
        assert_eq!(phase(10, 12), (Phase::Active, true, None));
    }
}

//! The operator's commands. Each is retried until its outcome is known.

use std::{sync::atomic::Ordering, time::Duration};

use bytes::Bytes;
use tidegate_consensus::StateView;
use tidegate_control_distribution::rollouts::{Change, ROLLOUTS, Rollout, Status};
use tidegate_state::{
    ApiRecord, ApplicationRecord, Collection as _, EnvironmentId, Op, Reply, Resource,
    RolloutSubject, SubscriptionId, SubscriptionRecord, SubscriptionStatus, TagSet, Txn,
    op::{Deploy, PutApi, PutApplication, PutSubscription, SetFeatureLevel},
    query,
};
use tokio::time::sleep;

use crate::{
    check::model::ENVIRONMENT,
    client::{self, Outcome},
    node::Node,
    rollouts::{API, CLOSED_SUBSCRIPTION, KEPT_SUBSCRIPTION, Release},
    trace::note,
    world::World,
};

/// The reason of a rollout that the operator has aborted or rolled back.
pub(crate) const BY_OPERATOR: &str = "ended by the operator";

const PLAN: &str = "plan";
const APPLICATION: &str = "application";
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// Deploys the first version to all edges, with two subscriptions.
pub(crate) async fn set_up(world: &World, object: &Bytes) {
    let environment = ENVIRONMENT.to_owned();
    let api = PutApi {
        environment: EnvironmentId::unchecked(&environment),
        record: ApiRecord {
            id: API.into(),
            name: API.to_owned(),
            document: Bytes::from_static(b"{}"),
            plan_ids: vec![PLAN.into()],
            ..ApiRecord::default()
        },
    };
    let record = ApplicationRecord {
        id: APPLICATION.into(),
        name: APPLICATION.to_owned(),
        ..ApplicationRecord::default()
    };
    let ops = vec![
        SetFeatureLevel::SUPPORTED.into(),
        api.into(),
        deployment(1, object.clone()).into(),
        PutApplication {
            environment: EnvironmentId::unchecked(environment),
            record,
        }
        .into(),
        subscription(KEPT_SUBSCRIPTION, SubscriptionStatus::Accepted),
        subscription(CLOSED_SUBSCRIPTION, SubscriptionStatus::Accepted),
    ];
    if let Some(revision) = commit(world, "deploy", |_| Some(txn(ops.clone()))).await {
        world.waves.deployed(revision, object);
    }
}

/// Starts the rollout of a version.
pub(crate) async fn start(world: &World, release: Release) {
    let number = deployed_number(&newest(world).await.1) + 1;
    world.waves.planned(number, release);
    let deploy = Deploy {
        is_candidate: true,
        ..deployment(number, release.object())
    };
    let rollout = Rollout::new(number, release.strategy());
    let ops = vec![
        deploy.into(),
        rollout.put_op(&ENVIRONMENT.into(), &RolloutSubject::api(API)),
    ];
    let what = format!("roll out {release:?} as deployment {number}");
    commit(world, &what, |_| Some(txn(ops.clone()))).await;
}

/// Pauses the rollout if it is running.
pub(crate) async fn pause(world: &World) {
    change(world, "pause", |rollout| match rollout.status {
        Status::Running => rollout.with_status(Status::Paused {
            reason: "paused by the operator".to_owned(),
            needs_acceptance: false,
        }),
        _ => rollout.clone(),
    })
    .await;
}

pub(crate) async fn resume(world: &World) {
    change(world, "resume", Rollout::resumed).await;
}

pub(crate) async fn abort(world: &World) {
    let aborted = |rollout: &Rollout| rollout.with_status(Status::rolled_back(BY_OPERATOR));
    change(world, "abort", aborted).await;
}

/// Ends the rollout with a new deployment of the old content.
pub(crate) async fn roll_back(world: &World, old: &Bytes) {
    commit(world, "roll back", |state| {
        let stored = unfinished(state)?;
        let number = stored.value.deployment;
        let deploy = Deploy {
            rollback_of: number - 1,
            ..deployment(number + 1, old.clone())
        };
        let ended = stored.value.with_status(Status::rolled_back(BY_OPERATOR));
        Some(Txn {
            preconditions: vec![ROLLOUTS.precondition(&ENVIRONMENT.into(), API, stored.revision)],
            ..txn(vec![
                deploy.into(),
                ended.put_op(&ENVIRONMENT.into(), &RolloutSubject::api(API)),
            ])
        })
    })
    .await;
}

pub(crate) async fn close_subscription(world: &World) {
    let op = subscription(CLOSED_SUBSCRIPTION, SubscriptionStatus::Closed);
    let close = |_: &StateView| Some(txn(vec![op.clone()]));
    if let Some(revision) = commit(world, "close a subscription", close).await {
        world.waves.subscription_closed(revision);
    }
}

/// Returns the newest rollout.
pub(crate) async fn status(world: &World) -> Rollout {
    let stored = read(&newest(world).await.1);
    stored.expect("a rollout was started").value
}

async fn change(world: &World, what: &str, next: impl Fn(&Rollout) -> Rollout) {
    commit(world, what, |state| {
        let stored = unfinished(state)?;
        let change = Change::new(
            state,
            &ENVIRONMENT.into(),
            &RolloutSubject::api(API),
            &stored,
            &next(&stored.value),
        );
        let change = change.expect("in-memory reads cannot fail");
        Some(Txn {
            preconditions: vec![change.precondition],
            ..txn(change.ops)
        })
    })
    .await;
}

/// Proposes what `evaluate` returns until it is applied, and returns its revision. Returns `None`
/// once there is nothing to propose.
async fn commit(
    world: &World,
    what: &str,
    evaluate: impl Fn(&StateView) -> Option<Txn>,
) -> Option<u64> {
    world.verdict.operations.fetch_add(1, Ordering::Relaxed);
    let mut key = format!("operator-{}", world.serial());
    loop {
        let (node, state) = newest(world).await;
        let evaluated = evaluate(&state)?;
        let txn = Txn {
            preconditions: evaluated.preconditions,
            // A retry is the same request, also if it leads to other operations.
            request_digest: Bytes::copy_from_slice(blake3::hash(what.as_bytes()).as_bytes()),
            ..world.transaction(&key, evaluated.ops)
        };
        let outcome = client::propose(world, &node, txn).await;
        note!(world, "node {} is told to {what}: {outcome:?}", node.id);
        match outcome {
            Outcome::Replied(Reply::Done { revision, .. }) => return Some(revision),
            Outcome::Replied(rejected @ Reply::Rejected { .. }) => {
                world.violated(format!("the operator cannot {what}: {rejected:?}"));
                return None;
            }
            // The key keeps this reply.
            Outcome::Replied(Reply::Conflict { .. }) => {
                key = format!("operator-{}", world.serial());
            }
            Outcome::NotApplied | Outcome::Unknown => {}
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Waits for a node that has applied every acknowledged write, and returns it with its state.
async fn newest(world: &World) -> (Node, StateView) {
    loop {
        let current = world.nodes().into_iter().find_map(|node| {
            let state = node.consensus.state().snapshot();
            let applied = state.applied().expect("in-memory reads cannot fail")?;
            (applied.index >= world.replies.min_revision()).then_some((node, state))
        });
        if let Some(current) = current {
            return current;
        }
        sleep(RETRY_DELAY).await;
    }
}

fn read(state: &StateView) -> Option<Resource<Rollout>> {
    Rollout::read(state, &ENVIRONMENT.into(), &RolloutSubject::api(API))
        .expect("in-memory reads cannot fail")
}

fn unfinished(state: &StateView) -> Option<Resource<Rollout>> {
    read(state).filter(|stored| !stored.value.status.is_finished())
}

fn deployed_number(state: &StateView) -> u64 {
    let api =
        query::api(state, &ENVIRONMENT.into(), &API.into()).expect("in-memory reads cannot fail");
    api.map_or(0, |api| api.value.deployed_number)
}

fn txn(ops: Vec<Op>) -> Txn {
    Txn {
        ops,
        ..Txn::default()
    }
}

fn deployment(number: u64, object: Bytes) -> Deploy {
    Deploy {
        environment: ENVIRONMENT.into(),
        api_id: API.into(),
        number,
        object,
        // One untagged plan.
        plan_tags: vec![TagSet::default()],
        ..Deploy::default()
    }
}

fn subscription(id: &str, status: SubscriptionStatus) -> Op {
    let is_accepted = status == SubscriptionStatus::Accepted;
    Op::from(PutSubscription {
        environment: ENVIRONMENT.into(),
        record: SubscriptionRecord {
            id: SubscriptionId::unchecked(id),
            api_id: API.into(),
            plan_id: PLAN.into(),
            application_id: APPLICATION.into(),
            status: status.into(),
            ..SubscriptionRecord::default()
        },
        object: is_accepted.then(|| format!("subscription {id}").into()),
    })
}

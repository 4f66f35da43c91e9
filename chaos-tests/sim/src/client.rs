//! People and pipelines: clients that write, read and deploy through whichever node they happen to use.

use std::{sync::atomic::Ordering, time::Duration};

use bytes::Bytes;
use tidegate_consensus::{Leadership, ProposeError};
use tidegate_state::{
    ApiRecord, Op, Precondition, Reply, ResourceKind, StateReader, TagSet, Txn,
    op::{DeleteApi, Deploy, PutApi},
    query,
};
use tokio::time::{sleep, timeout};

use crate::{
    check::{history::Operation, model::ENVIRONMENT},
    node::Node,
    sabotage::Sabotage,
    trace::note,
    world::World,
};

/// Registers that clients write and read.
pub(crate) const REGISTERS: u64 = 4;
/// APIs that are deployed again and again.
const DEPLOYED: u64 = 6;
/// Time a client gives one transaction or read.
const PATIENCE: Duration = Duration::from_secs(4);

/// What a client has seen of a register: the value, and the revision; 0 if there is none.
type Seen = (Option<u64>, u64);

/// How a transaction ended for its client.
#[derive(Debug)]
pub(crate) enum Outcome {
    /// It was replied to.
    Replied(Reply),
    /// It certainly did nothing.
    Nothing,
    /// It may have happened, or happen later.
    Unknown,
}

/// Works until it is dropped.
pub(crate) async fn run(world: World) {
    loop {
        sleep(Duration::from_millis(world.dice.within(10..200))).await;
        let Some(node) = world.dice.pick(&world.nodes()).cloned() else {
            continue;
        };
        world.verdict.operations.fetch_add(1, Ordering::Relaxed);
        let register = format!("register-{}", world.dice.within(0..REGISTERS));
        match world.dice.within(0..12) {
            0..=2 => {
                read(&world, &node, &register).await;
            }
            3..=4 => write(&world, &node, &register).await,
            5..=6 => swap(&world, &node, &register).await,
            7..=8 => {
                decide(&world, &node, &register).await;
            }
            9 => {
                make(&world, &node).await;
            }
            _ => deploy(&world, &node).await,
        }
    }
}

/// Proposes on a node, and checks what it says.
pub(crate) async fn propose(world: &World, node: &Node, txn: Txn) -> Outcome {
    propose_under(world, node, None, txn).await
}

/// The same for what was decided under one leadership, if it was.
async fn propose_under(
    world: &World,
    node: &Node,
    leadership: Option<Leadership>,
    txn: Txn,
) -> Outcome {
    let (key, floor) = (txn.idempotency_key.clone(), world.replies.floor());
    let consensus = node.consensus.clone();
    let is_bound = world.sabotage != Some(Sabotage::UnboundDecisions);
    let proposed = node.host.call(async move {
        match leadership.filter(|_| is_bound) {
            Some(leadership) => consensus.propose_under(leadership, &txn, PATIENCE).await,
            None => consensus.propose(txn, PATIENCE).await.map(Some),
        }
    });
    // The client's own patience; a frozen node does not answer at all.
    let answer = timeout(PATIENCE + Duration::from_secs(1), proposed).await;
    match answer {
        Ok(Some(Ok(Some(reply)))) => {
            world.replies.replied(&key, floor, &reply);
            Outcome::Replied(reply)
        }
        Ok(Some(Ok(None) | Err(ProposeError::NoLeader | ProposeError::DiskFull(_)))) => {
            Outcome::Nothing
        }
        Ok(Some(Err(_)) | None) | Err(_) => Outcome::Unknown,
    }
}

pub(crate) fn transaction(world: &World, key: &str, ops: Vec<Op>) -> Txn {
    Txn {
        idempotency_key: key.to_owned(),
        actor: "client".to_owned(),
        time_ms: world.wall_clock_ms(),
        ops,
        ..Txn::default()
    }
}

fn put(id: &str, document: u64) -> Op {
    let record = ApiRecord {
        id: id.to_owned(),
        name: id.to_owned(),
        document: Bytes::from(document.to_string()),
        ..ApiRecord::default()
    };
    PutApi {
        environment: ENVIRONMENT.to_owned(),
        record,
    }
    .into()
}

/// What a register has in a state.
fn content(state: &dyn StateReader, register: &str) -> Seen {
    let found = query::api(state, ENVIRONMENT, register).expect("memory can be read");
    let value = found.as_ref().and_then(|found| {
        let text = std::str::from_utf8(&found.value.document).ok()?;
        text.parse().ok()
    });
    (value, found.map_or(0, |found| found.revision))
}

/// Reads a register; `None` when nobody answered.
pub(crate) async fn read(world: &World, node: &Node, register: &str) -> Option<Seen> {
    let call = world.history.call(register, Operation::Read(None));
    let (consensus, id) = (node.consensus.clone(), register.to_owned());
    let reading = node.host.call(async move {
        consensus.read_index(PATIENCE).await.ok()?;
        Some(content(&consensus.state(), &id))
    });
    let answer = timeout(PATIENCE + Duration::from_secs(1), reading).await;
    let Ok(Some(Some((value, revision)))) = answer else {
        world.history.unknown(call);
        return None;
    };
    note!(world, "node {} reads {register} = {value:?}", node.id);
    world.history.returned(call, Operation::Read(value));
    Some((value, revision))
}

async fn write(world: &World, node: &Node, register: &str) {
    let value = world.serial();
    let call = world.history.call(register, Operation::Write(value));
    let txn = transaction(world, &format!("write-{value}"), vec![put(register, value)]);
    let outcome = propose(world, node, txn.clone()).await;
    note!(
        world,
        "node {} writes {register} = {value}: {outcome:?}",
        node.id
    );
    match outcome {
        Outcome::Replied(Reply::Done { .. }) => {
            world.history.returned(call, Operation::Write(value));
        }
        Outcome::Replied(_) | Outcome::Nothing => return world.history.forget(call),
        Outcome::Unknown => world.history.unknown(call),
    }
    // A client that lost the answer asks again, perhaps elsewhere: it must not happen twice.
    if world.dice.permille(200)
        && let Some(other) = world.dice.pick(&world.nodes())
    {
        propose(world, other, txn).await;
    }
}

async fn swap(world: &World, node: &Node, register: &str) {
    if let Some(seen) = read(world, node, register).await {
        replace(world, node, register, seen, None).await;
    }
}

/// Replaces a register as operators write: decided on what the leader has applied, without asking a quorum, and proposed under
/// its leadership. True if that was committed, whatever came of it.
pub(crate) async fn decide(world: &World, node: &Node, register: &str) -> bool {
    let floor = world.replies.floor();
    let (consensus, id) = (node.consensus.clone(), register.to_owned());
    let looking = node.host.call(async move {
        let leadership = consensus.leadership(PATIENCE).await?;
        let state = consensus.state().snapshot();
        let applied = state.applied().expect("memory can be read");
        let applied = applied.map_or(0, |mark| mark.index);
        Some((leadership, applied, content(&state, &id)))
    });
    let answer = timeout(PATIENCE + Duration::from_secs(1), looking).await;
    let Ok(Some(Some((leadership, applied, seen)))) = answer else {
        return false;
    };
    let is_committed = replace(world, node, register, seen, Some(leadership)).await;
    if is_committed {
        world.replies.decided(register, floor, applied);
    }
    is_committed
}

/// Puts another value in the place of what was seen. True if there was a reply.
async fn replace(
    world: &World,
    node: &Node,
    register: &str,
    seen: Seen,
    leadership: Option<Leadership>,
) -> bool {
    let (expected, revision) = seen;
    let value = world.serial();
    let swapped = |done| Operation::Swap {
        expected,
        value,
        done,
    };
    let call = world.history.call(register, swapped(None));
    let txn = Txn {
        preconditions: vec![Precondition {
            kind: ResourceKind::Api,
            environment: ENVIRONMENT.to_owned(),
            id: register.to_owned(),
            revision,
        }],
        ..transaction(world, &format!("swap-{value}"), vec![put(register, value)])
    };
    let outcome = propose_under(world, node, leadership, txn).await;
    note!(
        world,
        "node {} swaps {register} from {expected:?} to {value}: {outcome:?}",
        node.id
    );
    let is_replied = matches!(outcome, Outcome::Replied(_));
    match outcome {
        Outcome::Replied(Reply::Done { .. }) => world.history.returned(call, swapped(Some(true))),
        Outcome::Replied(Reply::Conflict { .. }) => {
            world.history.returned(call, swapped(Some(false)));
        }
        Outcome::Replied(Reply::Rejected { .. }) | Outcome::Nothing => world.history.forget(call),
        Outcome::Unknown => world.history.unknown(call),
    }
    is_replied
}

/// Makes something that nobody changes or removes; true if that was acknowledged.
pub(crate) async fn make(world: &World, node: &Node) -> bool {
    let id = format!("made-{}", world.serial());
    let txn = transaction(world, &id, vec![put(&id, 0)]);
    let outcome = propose(world, node, txn).await;
    note!(world, "node {} makes {id}: {outcome:?}", node.id);
    let Outcome::Replied(Reply::Done { revision, .. }) = outcome else {
        return false;
    };
    world.replies.made(&id, revision);
    true
}

/// Deploys new content of an API, which edges then get.
pub(crate) async fn deploy(world: &World, node: &Node) {
    let id = format!("deployed-{}", world.dice.within(0..DEPLOYED));
    let state = node.consensus.state();
    let record = query::api(&state, ENVIRONMENT, &id).expect("memory can be read");
    let number = record.map_or(0, |record| record.value.deployed_number) + 1;
    let serial = world.serial();
    let deploy = Deploy {
        environment: ENVIRONMENT.to_owned(),
        api_id: id.clone(),
        number,
        object: Bytes::from(format!("{id} as of {serial}")),
        // One plan, for everybody.
        plan_tags: vec![TagSet::default()],
        ..Deploy::default()
    };
    let ops = vec![put(&id, serial), deploy.into()];
    let txn = transaction(world, &format!("deploy-{serial}"), ops);
    let outcome = propose(world, node, txn).await;
    note!(
        world,
        "node {} deploys {id} as {number}: {outcome:?}",
        node.id
    );
}

/// Removes an API that may be deployed: it leaves every edge.
pub(crate) async fn remove(world: &World, node: &Node) {
    let id = format!("deployed-{}", world.dice.within(0..DEPLOYED));
    let serial = world.serial();
    let delete = DeleteApi {
        environment: ENVIRONMENT.to_owned(),
        id: id.clone(),
    };
    let txn = transaction(world, &format!("remove-{serial}"), vec![delete.into()]);
    let outcome = propose(world, node, txn).await;
    note!(world, "node {} removes {id}: {outcome:?}", node.id);
}

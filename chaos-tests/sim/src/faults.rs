//! Fault steps from which scenarios are composed. Each one reverts its fault.

use std::{io, time::Duration};

use futures::future::join;
use tidegate_consensus::Timing;
use tokio::time::{Instant, sleep};

use crate::{
    client,
    network::{Address, Conditions},
    node::Node,
    trace::note,
    world::{Crash, World},
};

/// Time allowed to replace a leader that receives nothing: it steps down, the followers time out,
/// and they elect.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(10);
/// Time allowed for a high-latency follower to catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(10);
/// Time allowed for geo-distributed nodes to elect a leader, including some split votes.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of writes over which latency is averaged.
const TIMED_WRITES: u32 = 30;

/// Waits a random time, in milliseconds.
pub(crate) async fn wait(world: &World, range: std::ops::Range<u64>) {
    sleep(Duration::from_millis(world.rng.range(range))).await;
}

/// The leader, or any node when there is none.
#[must_use]
pub(crate) fn leader_or_any(world: &World) -> Address {
    let leader = world.leader().map(|node| node.id);
    leader.unwrap_or_else(|| any(world))
}

/// Picks a random machine.
#[must_use]
pub(crate) fn any(world: &World) -> Address {
    world.rng.pick(&world.machines()).copied().unwrap_or(1)
}

/// A random group of machines of this size, and the rest.
#[must_use]
pub(crate) fn divide(world: &World, size: usize) -> (Vec<Address>, Vec<Address>) {
    let mut machines = world.machines();
    world.rng.shuffle(&mut machines);
    let rest = machines.split_off(size.min(machines.len()));
    (machines, rest)
}

/// Kills some nodes at once, and starts them again a little later, one after the other.
pub(crate) async fn crash(world: &World, nodes: &[Address], how: Crash) {
    world.fault(format_args!("{how:?} of {nodes:?}"));
    for id in nodes {
        world.crash(*id, how);
    }
    for id in nodes {
        wait(world, 50..1_500).await;
        world.start(*id).await;
    }
}

/// Pauses a node and later resumes it.
pub(crate) async fn freeze(world: &World, node: Address, milliseconds: std::ops::Range<u64>) {
    let Some(node) = world.node(node) else { return };
    world.fault(format_args!("node {} is paused", node.id));
    node.host.freeze(true);
    wait(world, milliseconds).await;
    node.host.freeze(false);
    note!(world, "node {} resumes", node.id);
}

/// Separates a minority from the rest.
pub(crate) async fn split(world: &World) {
    let minority = world.machines().len() / 2;
    let (these, those) = divide(world, minority);
    world.fault(format_args!("{these:?} and {those:?} are separated"));
    world.network.partition(&these, &those);
    wait(world, 1_000..5_000).await;
    heal(world);
}

/// Leaves each node with its two neighbours only.
pub(crate) async fn ring(world: &World) {
    let (nodes, _) = divide(world, usize::MAX);
    world.fault(format_args!("ring {nodes:?}"));
    let last = nodes.len().saturating_sub(1);
    for (at, one) in nodes.iter().enumerate() {
        for (behind, other) in nodes.iter().enumerate().skip(at + 2) {
            if (at, behind) != (0, last) {
                world.network.cut_both(*one, *other);
            }
        }
    }
    wait(world, 1_000..5_000).await;
    heal(world);
}

/// Two halves that share one node only.
pub(crate) async fn bridge(world: &World) {
    let (these, mut those) = divide(world, world.machines().len() / 2);
    let between = those.pop();
    world.fault(format_args!(
        "only {between:?} sees both {these:?} and {those:?}"
    ));
    world.network.partition(&these, &those);
    wait(world, 1_000..5_000).await;
    heal(world);
}

/// Cuts the links between one node and some others in one direction.
pub(crate) async fn one_way(world: &World, from: Address, inbound: bool) {
    let others = world.machines().into_iter().filter(|id| *id != from);
    let others: Vec<_> = others.collect();
    let count = 1 + world.rng.index(others.len());
    let direction = if inbound { "hears" } else { "reaches" };
    world.fault(format_args!(
        "node {from} {direction} none of {:?}",
        &others[..count]
    ));
    for other in &others[..count] {
        if inbound {
            world.network.cut(*other, from);
        } else {
            world.network.cut(from, *other);
        }
    }
    wait(world, 1_000..5_000).await;
    heal(world);
}

/// Cuts all inbound links of the leader. The others must replace it.
pub(crate) async fn cut_leader_inbound(world: &World) {
    let Some(leader) = world.leader().map(|node| node.id) else {
        return;
    };
    world.fault(format_args!("leader {leader} receives nothing"));
    let others = others(world, leader);
    for other in &others {
        world.network.cut(*other, leader);
    }
    until_replaced(world, leader, &others).await;
    heal(world);
}

/// Partitions the leader until it is replaced. Unaware of that, it decides on a write while the
/// partition heals.
pub(crate) async fn depose_leader(world: &World) {
    let Some(deposed) = world.leader() else {
        return;
    };
    world.fault(format_args!("leader {} is cut off", deposed.id));
    let others = others(world, deposed.id);
    for other in &others {
        world.network.cut_both(*other, deposed.id);
    }
    until_replaced(world, deposed.id, &others).await;
    let returning = async {
        wait(world, 0..1_500).await;
        heal(world);
    };
    join(client::decide(world, &deposed, "register-0"), returning).await;
}

fn others(world: &World, node: Address) -> Vec<Address> {
    let others = world.machines().into_iter().filter(|id| *id != node);
    others.collect()
}

/// Waits until the others write without their leader.
async fn until_replaced(world: &World, leader: Address, others: &[Address]) {
    let deadline = Instant::now() + FAILOVER_TIMEOUT;
    loop {
        let other = world.rng.pick(others).and_then(|id| world.node(*id));
        if let Some(other) = other
            && client::create(world, &other).await
        {
            return;
        }
        if Instant::now() >= deadline {
            return world.violated(format!("unreachable leader {leader} was not replaced"));
        }
        wait(world, 50..200).await;
    }
}

/// Adds latency to a follower. Checks that the leader tracks its progress and that commits reach it
/// within the one-way delay.
pub(crate) async fn delay_follower(world: &World) {
    let leader = leader_or_any(world);
    let followers = others(world, leader);
    let Some(far) = world.rng.pick(&followers).copied() else {
        return;
    };
    world.fault(format_args!("node {far} is far away"));
    for near in others(world, far) {
        world.network.slow(far, near, 60..90);
        world.network.slow(near, far, 60..90);
    }
    for _ in 0..3 {
        wait(world, 1_000..2_000).await;
        until_caught_up(world, far).await;
    }
    let (Some(leader), Some(follower)) = (world.leader(), world.node(far)) else {
        return;
    };
    let lag = mean_lag(world, &leader, &follower).await;
    note!(world, "node {far} applies commits after {lag:?}");
    if lag > Duration::from_millis(100) {
        world.violated(format!("node {far} applies commits only after {lag:?}"));
    }
}

/// Time from the reply to a write at the leader until a follower has applied it.
async fn mean_lag(world: &World, leader: &Node, follower: &Node) -> Duration {
    let mut sum = Duration::ZERO;
    for _ in 0..TIMED_WRITES {
        client::create(world, leader).await;
        let (revision, replied) = (world.replies.min_revision(), Instant::now());
        // A follower that never applies it gets the maximum lag.
        let _ = follower
            .consensus
            .applied(revision, replied + CATCH_UP_TIMEOUT)
            .await;
        sum += replied.elapsed();
    }
    sum / TIMED_WRITES
}

/// Restarts all nodes in separate regions. Checks that the elected leader is stable and that a
/// write takes one round trip.
pub(crate) async fn spread_over_regions(world: &World) {
    let nodes = world.machines();
    world.fault(format_args!("{nodes:?} move to separate regions"));
    for id in &nodes {
        world.crash(*id, Crash::Kill);
        world.set_timing(*id, Timing::wan());
        for other in others(world, *id) {
            world.network.slow(*id, other, 70..100);
        }
    }
    for id in &nodes {
        world.start(*id).await;
    }
    let term = || {
        let leader = world.leader();
        leader.map(|leader| leader.consensus.status().term)
    };
    // Two nodes may campaign in the first election and lead in turn.
    wait(world, 10_000..12_000).await;
    let deadline = Instant::now() + ELECTION_TIMEOUT;
    while term().is_none() && Instant::now() < deadline {
        wait(world, 50..200).await;
    }
    let elected = term();
    for id in &nodes {
        wait(world, 3_000..5_000).await;
        until_caught_up(world, *id).await;
    }
    let now = term();
    if elected.is_none() || elected != now {
        world.violated(format!(
            "leadership is unstable: term {elected:?}, then {now:?}"
        ));
    }
    let Some(leader) = world.leader() else { return };
    let (one, other) = join(mean_write(world, &leader), mean_write(world, &leader)).await;
    let each = one.max(other);
    note!(world, "a write takes {each:?}");
    if each > Duration::from_millis(230) {
        world.violated(format!("a write takes {each:?}"));
    }
}

/// Mean latency of back-to-back writes.
async fn mean_write(world: &World, node: &Node) -> Duration {
    let started = Instant::now();
    for _ in 0..TIMED_WRITES {
        client::create(world, node).await;
    }
    started.elapsed() / TIMED_WRITES
}

/// Waits until the leader knows that a follower has all entries committed so far.
async fn until_caught_up(world: &World, follower: Address) {
    let committed = world.nodes().into_iter();
    let committed = committed.map(|node| node.consensus.status().committed);
    let target = committed.max().unwrap_or_default();
    let deadline = Instant::now() + CATCH_UP_TIMEOUT;
    loop {
        let leader = world.leader().map(|leader| leader.consensus.status());
        let is_caught_up = leader.is_some_and(|leader| {
            let matched = leader.matched.get(&follower).copied();
            leader.node_id == follower || matched >= Some(target)
        });
        if is_caught_up {
            return;
        }
        if Instant::now() >= deadline {
            return world.violated(format!("node {follower} does not catch up"));
        }
        wait(world, 50..200).await;
    }
}

/// Drops up to half of all messages; the rest are delayed, reordered and partly duplicated.
pub(crate) async fn bad_links(world: &World) {
    let conditions = Conditions {
        delay_ms: 25..125,
        lost_permille: world.rng.range(50..500),
        duplicated_permille: 200,
    };
    world.fault(format_args!("{conditions:?}"));
    world.network.set_conditions(conditions);
    wait(world, 2_000..6_000).await;
    heal(world);
}

/// Stops the links one by one and restores them in another order.
pub(crate) async fn swizzle(world: &World) {
    let nodes = world.machines();
    let pairs = nodes.iter().flat_map(|from| {
        let others = nodes.iter().filter(move |to| *to != from);
        others.map(move |to| (*from, *to))
    });
    let mut pairs: Vec<_> = pairs.collect();
    world.rng.shuffle(&mut pairs);
    pairs.truncate(1 + world.rng.index(pairs.len()));
    world.fault(format_args!("{} links stop one by one", pairs.len()));
    for (from, to) in &pairs {
        world.network.cut(*from, *to);
        wait(world, 0..400).await;
    }
    world.rng.shuffle(&mut pairs);
    for (from, to) in pairs {
        world.network.restore(from, to);
        wait(world, 0..400).await;
    }
}

/// Makes a node's disk fail writes for a while. The node exits and is restarted afterwards.
pub(crate) async fn broken_disk(world: &World, node: Address) {
    let full = world.rng.permille(500);
    let kind = if full {
        io::ErrorKind::StorageFull
    } else {
        io::ErrorKind::Other
    };
    world.fault(format_args!("the disk of node {node} fails: {kind}"));
    let disk = world.disk(node);
    disk.fail(Some(kind));
    wait(world, 200..2_000).await;
    disk.fail(None);
    world.start(node).await;
}

/// The disk of a node is nearly full for a while.
pub(crate) async fn nearly_full_disk(world: &World, node: Address) {
    world.fault(format_args!("the disk of node {node} is nearly full"));
    let disk = world.disk(node);
    disk.set_free_bytes(0);
    wait(world, 1_500..4_000).await;
    disk.set_free_bytes(u64::MAX);
}

/// Restores every link.
pub(crate) fn heal(world: &World) {
    note!(world, "the network is healed");
    world.network.heal();
}

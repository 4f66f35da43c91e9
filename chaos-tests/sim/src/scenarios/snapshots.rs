//! Nodes that are too far behind for the log.

use super::registry::Scenario;
use crate::{
    client::deploy,
    faults::{any, crash, heal, leader_or_any, wait},
    network::Address,
    world::{Crash, World},
};

/// A node that crashes amid a Raft snapshot has the old state or the new one.
pub(super) const INTERRUPTED: Scenario = Scenario {
    name: "interrupted-snapshots",
    description: "crashes of both ends while Raft snapshots are built, sent, received and installed",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                let late = leave_behind(&world).await;
                heal(&world);
                for _ in 0..3 {
                    wait(&world, 5..400).await;
                    let victim = if world.rng.permille(700) {
                        late
                    } else {
                        leader_or_any(&world)
                    };
                    crash(&world, &[victim], Crash::PowerCut).await;
                }
            }
        })
    },
};

/// A follower that gets one snapshot, falls behind again at once and gets another.
pub(super) const LATE_FOLLOWER: Scenario = Scenario {
    name: "late-follower",
    description: "a follower cut off until it needs a Raft snapshot, twice in a row",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                leave_behind(&world).await;
                heal(&world);
                wait(&world, 20..1_500).await;
            }
        })
    },
};

/// Cuts a node off until the others have compacted what it lacks.
async fn leave_behind(world: &World) -> Address {
    let late = any(world);
    world.fault(format_args!("node {late} is left behind"));
    for other in world.machines() {
        if other != late {
            world.network.cut_both(late, other);
        }
    }
    for _ in 0..80 {
        let others = world.nodes().into_iter().filter(|node| node.id != late);
        let others: Vec<_> = others.collect();
        if let Some(node) = world.rng.pick(&others) {
            deploy(world, node).await;
        }
    }
    // Every five seconds a snapshot is taken if it is due, and the log behind the one before purged.
    wait(world, 10_000..12_000).await;
    late
}

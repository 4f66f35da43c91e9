//! Node crashes, pauses and disk failures.

use super::registry::Scenario;
use crate::{
    faults::{any, broken_disk, crash, divide, freeze, leader_or_any, nearly_full_disk, wait},
    world::{Crash, World},
};

/// The leader, any voter, a majority, all.
pub(super) const KILLED: Scenario = Scenario {
    name: "killed",
    description: "SIGKILL of the leader, of any node, of a majority and of all",
    nodes: 3,
    run: |world| Box::pin(async move { crashes(&world, Crash::Kill).await }),
};

/// As before, with the loss of everything that was not synced.
pub(super) const POWER_CUT: Scenario = Scenario {
    name: "power-cut",
    description: "the same, and what no fsync covered is lost",
    nodes: 3,
    run: |world| Box::pin(async move { crashes(&world, Crash::PowerCut).await }),
};

async fn crashes(world: &World, how: Crash) {
    crash(world, &[leader_or_any(world)], how).await;
    wait(world, 200..1_500).await;
    for _ in 0..2 {
        crash(world, &[any(world)], how).await;
    }
    let (majority, _) = divide(world, world.machines().len() / 2 + 1);
    crash(world, &majority, how).await;
    wait(world, 500..2_000).await;
    crash(world, &world.machines(), how).await;
}

/// A deposed leader that resumes after a long pause must not serve a stale read.
pub(super) const PAUSED_LEADER: Scenario = Scenario {
    name: "paused-leader",
    description: "SIGSTOP of the leader for longer than an election takes, then SIGCONT",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                freeze(&world, leader_or_any(&world), 500..6_000).await;
                wait(&world, 200..1_500).await;
            }
        })
    },
};

/// A node whose disk fails exits. One whose disk is nearly full rejects writes and keeps serving
/// reads.
pub(super) const BROKEN_DISKS: Scenario = Scenario {
    name: "broken-disks",
    description: "writes fail with an I/O error or a full disk, on one node after the other",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..2 {
                broken_disk(&world, leader_or_any(&world)).await;
                wait(&world, 200..1_500).await;
                nearly_full_disk(&world, leader_or_any(&world)).await;
                broken_disk(&world, any(&world)).await;
            }
        })
    },
};

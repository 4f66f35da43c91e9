//! Membership changes under load.

use std::{fs, time::Duration};

use anyhow::ensure;
use tidegate_testkit::eventually;

use super::Scenario;
use crate::{cluster::DEFAULT_CLUSTER, world::World};

const TIMEOUT: Duration = Duration::from_secs(60);

/// A voter that lost its disk has lost its votes and log. It stops and is replaced.
pub(super) const WIPED_VOTER: Scenario = Scenario {
    name: "wiped-voter",
    description: "a voter loses its disk, refuses to vote and is replaced by a new node",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let leader = world.cluster.leader()?;
        let wiped = world.cluster.others(leader)[0];
        world.cluster.kill(&[wiped])?;
        world
            .timeline
            .fault(format_args!("the disk of node {wiped} is empty"));
        let process = world.cluster.node(wiped)?;
        fs::remove_dir_all(&process.data_dir)?;
        process.start()?;
        process.wait_for_exit(TIMEOUT)?;
        let advice = format!("tidegate cluster replace {wiped}");
        ensure!(
            process.log()?.contains(&advice),
            "node {wiped} did not log {advice:?}"
        );
        world.workload.await_writes(20)?;
        replace(world, wiped, 4)
    },
};

/// Quorum holds throughout, and leaders transfer leadership before they leave.
pub(super) const MEMBERS_CHANGE: Scenario = Scenario {
    name: "members-change",
    description: "nodes are added, promoted, replaced, demoted and removed, the leader too",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let leader = world.cluster.leader()?;
        replace(world, leader, 4)?;
        let fifth = add(world, 5)?;
        change(world, &["promote", &fifth.to_string()])?;
        let leader = world.cluster.leader()?.to_string();
        change(world, &["demote", &leader])?;
        change(world, &["promote", &leader])?;
        let leader = world.cluster.leader()?;
        change(world, &["remove", &leader.to_string()])?;
        let process = world.cluster.node(leader)?;
        process.wait_for_exit(TIMEOUT)?;
        world.cluster.forget(leader)?;
        world.workload.await_deployment()
    },
};

/// A single-node cluster keeps working, and other nodes can join it again.
pub(super) const SHRUNK: Scenario = Scenario {
    name: "shrunk",
    description: "nodes are removed until one is left, and two new ones take their places",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        for _ in 0..2 {
            let leader = world.cluster.leader()?;
            let leaves = world.cluster.others(leader)[0];
            change(world, &["remove", &leaves.to_string()])?;
            world.cluster.node(leaves)?.wait_for_exit(TIMEOUT)?;
            world.cluster.forget(leaves)?;
        }
        for host in [4, 5] {
            let node = add(world, host)?;
            change(world, &["promote", &node.to_string()])?;
        }
        world.workload.await_deployment()
    },
};

/// Starts a node on a new host, adds it as a learner and returns its ID.
fn add(world: &mut World, host: u64) -> anyhow::Result<u64> {
    let id = world.cluster.join_node(host)?;
    let address = format!("{}:7401", world.cluster.hosts(&[id])[0].address);
    eventually(&format!("node {id} to be added"), TIMEOUT, || {
        let ran = world.cluster.run(&["cluster", "add", &address])?;
        ensure!(ran.code == 0, "{}", ran.stderr);
        Ok(true)
    })?;
    world.timeline.note(format_args!("node {id} is a learner"));
    world.cluster.update_client_nodes();
    Ok(id)
}

/// Replaces a permanently lost node with a new one.
fn replace(world: &mut World, old: u64, host: u64) -> anyhow::Result<()> {
    let new = add(world, host)?.to_string();
    change(world, &["replace", &old.to_string(), "--with", &new])?;
    world.cluster.forget(old)
}

/// Runs a membership command while clients write.
fn change(world: &World, command: &[&str]) -> anyhow::Result<()> {
    world
        .timeline
        .fault(format_args!("cluster {}", command.join(" ")));
    world.cluster.ok(&[&["cluster"], command].concat())?;
    world.workload.await_writes(20)
}

//! Disaster recovery. Clients are paused meanwhile: writes acknowledged only by the lost nodes are
//! lost, as documented, and that is not tested here.

use std::time::Duration;

use anyhow::{Context as _, ensure};
use tidegate_testkit::eventually;

use super::Scenario;
use crate::{cluster::DEFAULT_CLUSTER, world::World};

const TIMEOUT: Duration = Duration::from_secs(60);

/// One of three nodes becomes a new cluster. Edges follow it, and the old nodes are rejected.
pub(super) const SURVIVOR: Scenario = Scenario {
    name: "survivor",
    description: "a majority is lost for good, and the one that is left becomes a cluster of its own",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        quiesce(world)?;
        world.cluster.kill(&[1, 2, 3])?;
        let root_key = world.cluster.run_path("control-1/root.key");
        let task = ["recover", "--force-new-cluster", "--root-key", &root_key];
        let said = world.cluster.control_task(2, &task)?;
        ensure!(said.contains("epoch 2"), "{said}");
        world.cluster.restart(&[2])?;

        let left = world.cluster.node(1)?;
        left.start()?;
        left.wait_for_exit(TIMEOUT)?;
        ensure!(
            left.log()?.contains("recovered without this node"),
            "node 1 did not log why it was evicted"
        );
        world.cluster.forget(1)?;
        world.cluster.forget(3)?;
        resume_in_epoch(world, 2)
    },
};

/// A backup holds everything up to its revision. Edges follow the restored cluster even though they
/// know newer keys and a newer epoch.
pub(super) const RESTORED: Scenario = Scenario {
    name: "restored",
    description: "signing keys are stolen and replaced, all nodes are lost, and an older backup becomes a new cluster",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let full = world.cluster.run_path("full.backup");
        world.cluster.ok(&["cluster", "backup", "--to", &full])?;
        world.workload.await_writes(50)?;
        quiesce(world)?;
        let later = world.cluster.run_path("later.backup");
        let backup = ["cluster", "backup", "--to", &later];
        let from = ["--incremental-from", &full];
        world.cluster.ok(&[&backup[..], &from].concat())?;
        let root_key = world.cluster.run_path("control-1/root.key");
        let rotate = ["cluster", "rotate", "signing-key", "--root-key", &root_key];
        world
            .cluster
            .ok(&[&rotate[..], &["--compromised"]].concat())?;
        world.cluster.ok(&rotate)?;
        await_epoch(world, 2)?;
        restore(world, &[&later, &full], 3)
    },
};

/// Writes acknowledged after the backup are silently lost, which the checks must detect.
pub(super) const FORGOTTEN: Scenario = Scenario {
    name: "forgotten-writes",
    description: "a defect made on purpose: a cluster goes on from an old backup as if nothing had happened",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let old = world.cluster.run_path("old.backup");
        world.cluster.ok(&["cluster", "backup", "--to", &old])?;
        world.workload.await_writes(50)?;
        quiesce(world)?;
        restore(world, &[&old], 2)
    },
};

/// Kills all nodes and restores a new one from a backup.
fn restore(world: &mut World, backup: &[&str], epoch: u64) -> anyhow::Result<()> {
    let root_key = world.cluster.run_path("control-1/root.key");
    world.cluster.kill(&[1, 2, 3])?;
    // Node IDs are never reused. Edges look for the control plane at its old address.
    world.cluster.replace_node(2, 4)?;
    let number = epoch.to_string();
    let epoch_args = ["--root-key", &root_key, "--epoch", &number];
    let task = [&["restore"], backup, &epoch_args].concat();
    let output = world.cluster.control_task(4, &task)?;
    ensure!(output.contains(&format!("epoch {epoch}")), "{output}");
    world.cluster.forget(1)?;
    world.cluster.forget(3)?;
    world.cluster.restart(&[4])?;
    resume_in_epoch(world, epoch)
}

/// Pauses clients and waits until every node has caught up.
fn quiesce(world: &mut World) -> anyhow::Result<()> {
    world.workload.pause()?;
    for id in world.cluster.ids() {
        // A linearizable read waits until the node has applied all committed entries.
        world.cluster.await_node(id)?;
    }
    world
        .timeline
        .note("clients are paused and all nodes have caught up");
    Ok(())
}

/// Resumes clients and waits for edges to adopt the new epoch.
fn resume_in_epoch(world: &mut World, epoch: u64) -> anyhow::Result<()> {
    world.workload.resume();
    world.workload.await_deployment()?;
    await_epoch(world, epoch)
}

fn await_epoch(world: &World, epoch: u64) -> anyhow::Result<()> {
    eventually("edges to know the new epoch", TIMEOUT, || {
        let status = world.cluster.edges[0].status()?;
        let active = status["active"]["epoch"].as_u64();
        Ok(active.context("the edge has no active configuration")? == epoch)
    })
}

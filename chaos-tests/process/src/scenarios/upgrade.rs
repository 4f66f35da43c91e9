//! A rolling upgrade from the latest release, under load.

use std::collections::BTreeSet;

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{TEST_TIMEOUT, eventually};

use super::Scenario;
use crate::{
    cluster::{Cluster, ClusterSpec, DEFAULT_CLUSTER},
    world::World,
};

/// Two releases interoperate during a rolling upgrade, and nothing is lost or rejected.
pub(super) const UPGRADED: Scenario = Scenario {
    name: "upgraded",
    description: "one edge of the latest release, its nodes with the leader last, and then its other edges restart with the programs under test",
    spec: ClusterSpec {
        uses_previous_release: true,
        ..DEFAULT_CLUSTER
    },
    is_short: false,
    run,
};

fn run(world: &mut World) -> anyhow::Result<()> {
    let current = world.cluster.ok(&["--version"])?;
    let current = current.split_whitespace().last().context("a version")?;
    let before = versions(&world.cluster)?;
    ensure!(
        !before.contains(current),
        "the cluster runs {current} before the upgrade"
    );
    world
        .timeline
        .note(format_args!("from {before:?} to {current}"));
    // An edge that is newer than every node.
    world.cluster.upgrade_edge(0)?;
    world.workload.await_deployment()?;
    let leader = world.cluster.leader()?;
    for node in world.cluster.others(leader).into_iter().chain([leader]) {
        world.cluster.upgrade(node)?;
        world.workload.await_writes(20)?;
        // Includes edges that are older than the node they follow.
        world.workload.await_deployment()?;
    }
    let early = world.cluster.run(&["cluster", "raise-level"])?;
    ensure!(
        early.code != 0 && early.stderr.contains("upgrade or stop these first"),
        "older edges do not hold up the feature level: {}",
        early.stderr
    );
    for edge in 1..world.cluster.edges.len() {
        world.cluster.upgrade_edge(edge)?;
        world.workload.await_deployment()?;
    }
    eventually("all to report the new version", TEST_TIMEOUT, || {
        Ok(versions(&world.cluster)?.iter().eq([current]))
    })?;
    world.cluster.ok(&["cluster", "raise-level"])?;
    // Both releases have appended to its hash chain.
    world.cluster.ok(&["audit", "verify"])?;
    world.workload.await_deployment()
}

/// Returns the versions that the nodes and edges report.
fn versions(cluster: &Cluster) -> anyhow::Result<BTreeSet<String>> {
    let nodes = cluster.json(&["cluster", "status"])?["members"].take();
    let lists = [nodes, cluster.json(&["edges"])?];
    let programs = lists.iter().filter_map(Value::as_array).flatten();
    programs
        .map(|program| Ok(program["version"].as_str().context("a version")?.to_owned()))
        .collect()
}

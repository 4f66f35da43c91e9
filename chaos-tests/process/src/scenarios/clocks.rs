//! Wall clocks that jump.

use std::time::Duration;

use anyhow::ensure;

use super::Scenario;
use crate::cluster::DEFAULT_CLUSTER;

const HOUR: Duration = Duration::from_secs(3_600);
/// Twice the lifetime of an edge certificate.
const TWO_DAYS: Duration = Duration::from_secs(48 * 3_600);

/// Consensus and streams do not depend on wall-clock time, as long as certificates are valid.
pub(super) const JUMPING_CLOCKS: Scenario = Scenario {
    name: "jumping-clocks",
    description: "clocks of nodes and edges an hour ahead, an hour behind, and right again; then an edge starts two days ahead",
    spec: DEFAULT_CLUSTER,
    is_short: false,
    run: |world| {
        let leader = world.cluster.leader()?;
        let other = world.cluster.others(leader)[0];
        for round in 0..2 {
            let (early, late) = match round {
                0 => (leader, other),
                _ => (other, leader),
            };
            let story = &world.timeline;
            story.fault(format_args!("the clock of node {early} is an hour ahead"));
            world.cluster.node(early)?.faults.clock_ahead(HOUR)?;
            story.fault(format_args!("the clock of node {late} is an hour behind"));
            world.cluster.node(late)?.faults.clock_back(HOUR)?;
            story.fault("the clock of edge-1 is an hour ahead");
            world.cluster.edges[0].process.faults.clock_ahead(HOUR)?;
            let findings = world.cluster.run(&["cluster", "doctor"])?.stdout;
            ensure!(findings.contains("clock of node"), "{findings}");
            world.workload.await_writes(50)?;
            world.workload.await_deployment()?;
        }
        for node in world.cluster.nodes.values() {
            node.faults.clear()?;
        }
        world.cluster.edges[0].process.faults.clear()?;
        world.timeline.note("all clocks are right");
        world.workload.await_deployment()?;

        world.cluster.kill_edge(0)?;
        let edge = &world.cluster.edges[0];
        world
            .timeline
            .fault("the clock of edge-1 is two days ahead");
        edge.process.faults.clock_ahead(TWO_DAYS)?;
        // It serves its cached configuration: by its clock no certificate is valid.
        world.cluster.restart_edge(0)?;
        world.sleep_secs(5);
        world.cluster.edges[0].process.faults.clear()?;
        world.timeline.note("the clock of edge-1 is right");
        world.workload.await_deployment()
    },
};

//! One run: a cluster under load, the faults of one scenario, and the result.

use std::{fs, path::Path, sync::Arc, thread, time::Duration};

use nix::sys::signal::Signal;

use crate::{
    cluster::{Cluster, last_lines},
    report::Report,
    scenarios::Scenario,
    timeline::Timeline,
    workload::{Totals, Workload},
};

/// The environment in which a scenario runs.
#[derive(Debug)]
pub struct World {
    /// The client workload.
    pub workload: Workload,
    /// Nodes, edges and their links.
    pub cluster: Cluster,
    /// The event log.
    pub timeline: Arc<Timeline>,
}

/// Runs a scenario in an empty directory.
#[must_use]
pub fn run(scenario: &Scenario, dir: &Path, is_verbose: bool) -> Report {
    let timeline = Arc::new(Timeline::start(is_verbose));
    let totals = run_scenario(scenario, dir, &timeline).unwrap_or_else(|error| {
        timeline.violation(format!("{error:#}"));
        Totals::default()
    });
    let summary = timeline.summary();
    // Saved for later inspection.
    let _ = fs::write(dir.join("story.txt"), summary.lines.join("\n"));
    Report::new(totals, summary)
}

fn run_scenario(
    scenario: &Scenario,
    dir: &Path,
    timeline: &Arc<Timeline>,
) -> anyhow::Result<Totals> {
    let cluster = Cluster::start(dir, scenario.spec, Arc::clone(timeline))?;
    timeline.note("the cluster is ready");
    let targets = cluster.edges.iter().map(|edge| edge.target.clone());
    let workload = Workload::start(
        cluster.access()?,
        Arc::clone(timeline),
        targets.collect(),
        cluster.upstream.address(),
    )?;
    let mut world = World {
        workload,
        cluster,
        timeline: Arc::clone(timeline),
    };
    world.workload.await_writes(20)?;
    (scenario.run)(&mut world)?;
    world.recover()?;
    timeline.note("all faults are cleared");
    let World {
        workload, cluster, ..
    } = world;
    let totals = workload.finish();
    drop(cluster);
    totals
}

impl World {
    /// Lets the workload run for `seconds`.
    pub fn sleep_secs(&self, seconds: u64) {
        thread::sleep(Duration::from_secs(seconds));
    }

    /// Clears all faults and restarts stopped processes. An unexpected exit is a violation.
    fn recover(&mut self) -> anyhow::Result<()> {
        let cluster = &mut self.cluster;
        cluster.network.heal()?;
        let edges = cluster.edges.iter_mut().map(|edge| &mut edge.process);
        for process in cluster.nodes.values_mut().chain(edges) {
            process.faults.clear()?;
            if let Some(status) = process.unexpected_exit()? {
                let (name, log) = (&process.host.name, process.log()?);
                let what = format!("{name} exited with {status}: {}", last_lines(&log));
                self.timeline.violation(what);
            } else if process.is_running() {
                process.signal(Signal::SIGCONT)?;
            }
        }
        let down = cluster.nodes.iter_mut();
        let down = down.filter_map(|(id, node)| (!node.is_running()).then_some(*id));
        let down: Vec<u64> = down.collect();
        cluster.restart(&down)?;
        for edge in 0..cluster.edges.len() {
            if !cluster.edges[edge].process.is_running() {
                cluster.restart_edge(edge)?;
            }
        }
        for id in cluster.ids() {
            cluster.await_node(id)?;
        }
        Ok(())
    }
}

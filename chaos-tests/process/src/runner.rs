//! Runs one scenario, and reports its outcome.

use std::{fs, path::Path, sync::Arc};

use crate::{
    cluster::Cluster,
    report::Report,
    scenarios::Scenario,
    timeline::Timeline,
    workload::{Totals, Workload},
    world::World,
};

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

//! A cluster under load, as a scenario acts on it.

use std::{sync::Arc, thread, time::Duration};

use nix::sys::signal::Signal;

use crate::{
    cluster::{Cluster, last_lines},
    timeline::Timeline,
    workload::Workload,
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

impl World {
    /// Lets the workload run for `seconds`.
    pub fn sleep_secs(&self, seconds: u64) {
        thread::sleep(Duration::from_secs(seconds));
    }

    /// Clears all faults and restarts stopped processes. An unexpected exit is a violation.
    pub(crate) fn recover(&mut self) -> anyhow::Result<()> {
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

//! Kills, restarts and upgrades edges.

use std::{net::SocketAddr, sync::atomic::Ordering};

use serde_json::Value;
use tidegate_testkit::{eventually, http};

use super::{
    start::{Cluster, EDGE, SOON},
    topology::TECHNICAL_PORT,
};
use crate::{process::Process, work::Target};

/// An edge and what its clients know of it.
#[derive(Debug)]
pub struct Edge {
    /// The program.
    pub process: Process,
    /// Where its clients send requests.
    pub target: Target,
}

impl Edge {
    fn technical(&self) -> SocketAddr {
        SocketAddr::from((self.process.host.address, TECHNICAL_PORT))
    }

    /// What it says of itself.
    ///
    /// # Errors
    /// Fails if it does not answer.
    pub fn facts(&self) -> anyhow::Result<Value> {
        http::get(self.technical(), "/_node")?.json()
    }
}

impl Cluster {
    /// Kills an edge. Its clients know.
    ///
    /// # Errors
    /// Fails if the system refuses.
    pub fn kill_edge(&mut self, edge: usize) -> anyhow::Result<()> {
        let Edge { process, target } = &mut self.edges[edge];
        self.story.fault(format_args!("{} is killed", target.name));
        target.outages.fetch_add(1, Ordering::SeqCst);
        process.kill()
    }

    /// Starts an edge again and waits until it is ready.
    ///
    /// # Errors
    /// Fails if it is not in time.
    pub fn revive_edge(&mut self, edge: usize) -> anyhow::Result<()> {
        self.edges[edge].process.start()?;
        self.await_edge(edge)?;
        let target = &self.edges[edge].target;
        target.outages.fetch_add(1, Ordering::SeqCst);
        self.story
            .note(format_args!("{} serves again", target.name));
        Ok(())
    }

    /// Restarts an edge in order, with the program under test, and waits until it is ready. Its clients know.
    ///
    /// # Errors
    /// Fails if it does not stop well, or is not ready in time.
    pub fn upgrade_edge(&mut self, edge: usize) -> anyhow::Result<()> {
        let Edge { process, target } = &mut self.edges[edge];
        self.story
            .fault(format_args!("{} is upgraded", target.name));
        target.outages.fetch_add(1, Ordering::SeqCst);
        process.stop(SOON)?;
        process.program = self.programs.join(EDGE);
        self.revive_edge(edge)
    }

    pub(super) fn await_edge(&self, edge: usize) -> anyhow::Result<()> {
        let edge = &self.edges[edge];
        eventually(&format!("{} to be ready", edge.target.name), SOON, || {
            let answer = http::get(edge.technical(), "/health/ready")?;
            Ok(answer.status == 200)
        })
    }
}

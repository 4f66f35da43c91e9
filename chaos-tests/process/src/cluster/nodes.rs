//! Finds, kills, restarts and upgrades control-plane nodes.

use std::{fs, net::SocketAddr};

use anyhow::{Context as _, ensure};
use tidegate_testkit::{eventually, wait_for};

use super::{
    start::{CONTROL, Cluster, READY_TIMEOUT, last_lines},
    topology::GRPC_PORT,
};
use crate::{access::Access, network::Host, process::Process};

impl Cluster {
    /// A control-plane node.
    ///
    /// # Errors
    /// Fails if there is none with that ID.
    pub fn node(&mut self, id: u64) -> anyhow::Result<&mut Process> {
        let node = self.nodes.get_mut(&id);
        node.with_context(|| format!("there is no node {id}"))
    }

    /// Hosts of some nodes.
    #[must_use]
    pub fn hosts(&self, ids: &[u64]) -> Vec<Host> {
        let nodes = self.nodes.iter().filter(|(id, _)| ids.contains(id));
        nodes.map(|(_, node)| node.host.clone()).collect()
    }

    /// Returns the leader as reported by the cluster.
    ///
    /// # Errors
    /// Fails if none is elected in time.
    pub fn leader(&self) -> anyhow::Result<u64> {
        wait_for("a leader", READY_TIMEOUT, || {
            let leader = self.json(&["cluster", "status"])?["leaderId"].as_u64();
            Ok(leader.filter(|leader| *leader != 0))
        })
    }

    /// Returns all node IDs, including stopped nodes.
    #[must_use]
    pub fn ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    /// All nodes but this one.
    #[must_use]
    pub fn others(&self, id: u64) -> Vec<u64> {
        let ids = self.ids().into_iter();
        ids.filter(|one| *one != id).collect()
    }

    /// Kills nodes.
    ///
    /// # Errors
    /// Fails if a system call fails.
    pub fn kill(&mut self, ids: &[u64]) -> anyhow::Result<()> {
        for id in ids {
            self.timeline.fault(format_args!("node {id} is killed"));
            self.node(*id)?.kill()?;
        }
        Ok(())
    }

    /// Starts nodes that are down, and waits until they serve.
    ///
    /// # Errors
    /// Fails if they do not in time.
    pub fn restart(&mut self, ids: &[u64]) -> anyhow::Result<()> {
        for id in ids {
            self.node(*id)?.start()?;
        }
        for id in ids {
            self.await_node(*id)?;
            self.timeline.note(format_args!("node {id} serves again"));
        }
        Ok(())
    }

    /// Gracefully restarts a node with the binary under test and waits until it serves.
    ///
    /// # Errors
    /// Fails if it does not stop cleanly or serve in time.
    pub fn upgrade(&mut self, id: u64) -> anyhow::Result<()> {
        self.timeline.fault(format_args!("node {id} is upgraded"));
        let program = self.programs.join(CONTROL);
        let node = self.node(id)?;
        node.stop(READY_TIMEOUT)?;
        node.program = program;
        self.restart(&[id])
    }

    /// Waits until a node serves linearizable reads.
    ///
    /// # Errors
    /// Fails on timeout, with the tail of its log.
    pub fn await_node(&mut self, id: u64) -> anyhow::Result<()> {
        let served = eventually(&format!("node {id} to serve"), READY_TIMEOUT, || {
            ensure!(self.node(id)?.is_running(), "it has exited");
            let ran = self.run_at(id, &["--timeout", "10s", "token", "list"])?;
            Ok(ran.code == 0)
        });
        served.with_context(|| {
            let log = self.node(id).and_then(|node| node.log());
            last_lines(&log.unwrap_or_default())
        })
    }

    /// Drops a permanently removed node and points clients at the others.
    ///
    /// # Errors
    /// Fails if it cannot be killed.
    pub fn forget(&mut self, id: u64) -> anyhow::Result<()> {
        if let Some(mut node) = self.nodes.remove(&id) {
            node.kill()?;
        }
        self.update_client_nodes();
        Ok(())
    }

    /// Points clients at all current nodes.
    pub fn update_client_nodes(&self) {
        let nodes = self.nodes.values();
        let addresses = nodes.map(|node| SocketAddr::from((node.host.address, GRPC_PORT)));
        self.in_service.set(addresses.collect());
    }

    /// Returns the client configuration.
    pub(crate) fn access(&self) -> anyhow::Result<Access> {
        let ca_pem = fs::read_to_string(self.path("ca.pem"))?;
        let token = fs::read_to_string(self.path("admin-token"))?;
        Access::new(&ca_pem, &token, self.in_service.clone())
    }
}

//! A test cluster of nodes in one process.

use std::{collections::BTreeSet, path::PathBuf, time::Duration};

use tempfile::TempDir;
use tokio::{net::TcpListener, time::sleep};

use super::{
    node::{Node, certificates, incarnation},
    requests::{TIMEOUT, until},
};
use crate::{Incarnation, Member, PeerTls};

/// Nodes 1 to n of one cluster.
pub(super) struct Cluster {
    directory: TempDir,
    pub(super) tls: PeerTls,
    pub(super) members: Vec<Member>,
    nodes: Vec<Option<Node>>,
}

impl Drop for Cluster {
    /// Retries, since a closing database still creates files, which makes the removal fail.
    fn drop(&mut self) {
        let directory = self.directory.path();
        let deadline = std::time::Instant::now() + TIMEOUT;
        while std::fs::remove_dir_all(directory).is_err()
            && directory.exists()
            && std::time::Instant::now() < deadline
        {
            std::thread::yield_now();
        }
    }
}

impl Cluster {
    pub(super) async fn start(size: u64) -> Self {
        let mut cluster = Self {
            directory: TempDir::new().unwrap(),
            tls: certificates(),
            members: Vec::new(),
            nodes: Vec::new(),
        };
        for id in 1..=size {
            cluster.add(id).await;
        }
        let members = cluster.members.clone();
        cluster
            .node(1)
            .consensus
            .bootstrap(members.clone())
            .await
            .unwrap();
        cluster.node(1).consensus.bootstrap(members).await.unwrap();
        cluster.leader().await;
        cluster
    }

    /// Prepares a single node without starting it.
    pub(super) async fn prepare() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let member = Member {
            id: 1,
            raft_address: address.clone(),
            grpc_address: address,
        };
        Self {
            directory: TempDir::new().unwrap(),
            tls: certificates(),
            members: vec![member],
            nodes: vec![None],
        }
    }

    /// Starts an empty node under a new ID; it is no member yet.
    pub(super) async fn add(&mut self, id: u64) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let node = Node::start(id, self.directory.path(), &self.tls, listener).await;
        self.members.push(Member {
            id,
            raft_address: address.clone(),
            grpc_address: address,
        });
        self.nodes.push(Some(node));
    }

    pub(super) fn node(&self, id: u64) -> &Node {
        let position = usize::try_from(id - 1).unwrap();
        self.nodes[position].as_ref().unwrap()
    }

    pub(super) fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().flatten()
    }

    pub(super) async fn stop(&mut self, id: u64) {
        self.nodes[usize::try_from(id - 1).unwrap()]
            .take()
            .unwrap()
            .stop()
            .await;
    }

    pub(super) async fn restart(&mut self, id: u64) {
        self.restart_as(id, incarnation(id), 0).await;
    }

    /// Restarts a node with less free space than its reserve.
    pub(super) async fn restart_full(&mut self, id: u64) {
        self.restart_as(id, incarnation(id), u64::MAX).await;
    }

    /// Starts a stopped node whose data directory is gone.
    pub(super) async fn restart_wiped(&mut self, id: u64) {
        let dir = self.data_dir(id);
        // The stopped node may still be closing its files.
        until("the disk to be free", || std::fs::remove_dir_all(&dir).ok()).await;
        self.restart_as(id, [99; 16], 0).await;
    }

    async fn restart_as(&mut self, id: u64, incarnation: Incarnation, reserve_bytes: u64) {
        let position = usize::try_from(id - 1).unwrap();
        let address = &self.members[position].raft_address;
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        let listener = loop {
            match TcpListener::bind(address).await {
                Ok(listener) => break listener,
                // The stopped node releases the port a little later.
                Err(error) if tokio::time::Instant::now() > deadline => panic!("{error}"),
                Err(_in_use) => sleep(Duration::from_millis(50)).await,
            }
        };
        let directory = self.directory.path();
        let node = Node::start_as(
            id,
            incarnation,
            reserve_bytes,
            directory,
            &self.tls,
            listener,
        )
        .await;
        self.nodes[position] = Some(node);
    }

    pub(super) fn data_dir(&self, id: u64) -> PathBuf {
        self.directory.path().join(id.to_string())
    }

    /// Stops every node. Dropping the runtime under a running node looks like a consensus crash to
    /// its supervisor, which exits the process.
    pub(super) async fn finish(mut self) {
        for node in self.nodes.iter_mut().filter_map(Option::take) {
            node.stop().await;
        }
    }

    /// The leader all running nodes agree on.
    pub(super) async fn leader(&self) -> u64 {
        until("a leader", || {
            let seen: BTreeSet<_> = self
                .running()
                .map(|node| node.consensus.status().leader_id)
                .collect();
            let leader = *seen.first()?;
            let is_running = self.running().any(|node| node.consensus.status().is_leader);
            if seen.len() == 1 && is_running {
                leader
            } else {
                None
            }
        })
        .await
    }

    /// Returns the node that reports itself as leader; other nodes may not be members yet.
    pub(super) async fn member_leader(&self) -> u64 {
        until("a leader", || {
            let mut statuses = self.running().map(|node| node.consensus.status());
            statuses
                .find(|status| status.is_leader)
                .map(|status| status.node_id)
        })
        .await
    }

    pub(super) async fn follower(&self) -> u64 {
        let leader = self.leader().await;
        self.running()
            .map(|node| node.consensus.status().node_id)
            .find(|id| *id != leader)
            .unwrap()
    }

    /// Waits until all running nodes have the same applied index, and asserts equal content.
    pub(super) async fn check_equal(&self) {
        until("all nodes at the same index", || {
            let applied: BTreeSet<_> = self
                .running()
                .map(|node| node.consensus.status().applied)
                .collect();
            (applied.len() == 1).then_some(())
        })
        .await;
        let digests: BTreeSet<_> = self
            .running()
            .map(|node| node.consensus.state().digest().unwrap())
            .collect();
        assert_eq!(digests.len(), 1, "nodes diverged");
    }
}

//! The edges of the whole cluster: the local registry combined with those of the peers.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use parking_lot::Mutex;
use tidegate_control_peers::Peers;
use tidegate_proto::{
    raft::v1::PeerEdge,
    sync::v1::{answer, ask},
};
use tidegate_sync::{
    edge::Position,
    node::{Report, ValidHello},
};
use tidegate_telemetry::{clock::now_ms, tasks::Tasks};
use tokio::{
    sync::{mpsc, watch},
    time::Instant,
};

use super::{
    connected::Connected,
    line::{AskError, Asked, Line},
    lookout::Lookout,
    peers::{self, Elsewhere},
    refused,
    registry::{self, Registry},
};

/// How long an answer of the peers is good for everybody who waits for edges.
const HEARD_MIN: Duration = Duration::from_millis(50);

/// What the peers said last.
#[derive(Debug)]
struct Heard {
    elsewhere: Arc<Elsewhere>,
    until: Instant,
}

/// All edges this node serves or served lately, and the way to those of its peers.
#[derive(Debug)]
pub struct EdgeDirectory {
    pub(super) registry: Mutex<Registry>,
    changed: watch::Sender<u64>,
    peers: Arc<Peers>,
    /// Whoever comes while they are asked waits for the same answer.
    heard: tokio::sync::Mutex<Option<Heard>>,
    node_id: u64,
}

impl EdgeDirectory {
    /// An empty directory; edges disconnected for long are forgotten by a task of `tasks`.
    pub fn start(node_id: u64, peers: Arc<Peers>, tasks: &Tasks) -> Arc<Self> {
        let directory = Arc::new(Self {
            registry: Mutex::default(),
            changed: watch::Sender::new(0),
            peers,
            heard: tokio::sync::Mutex::default(),
            node_id,
        });
        tasks.spawn("edges forget", forget(Arc::clone(&directory)));
        directory
    }

    /// Edges of this node, connected ones and those seen lately, in any order.
    pub fn local(&self) -> Vec<PeerEdge> {
        self.registry.lock().list()
    }

    /// Like [`Self::local`], in the form that peers receive: a rejection that many edges share is listed once.
    pub fn local_for_peer(&self) -> Vec<PeerEdge> {
        refused::fold(self.local())
    }

    /// Edges of all nodes that answer, with the node of each. An edge known to several nodes is
    /// listed where it is connected, else where it was seen last.
    pub async fn list(&self) -> Vec<(u64, PeerEdge)> {
        let mut edges: Vec<_> = self
            .local()
            .into_iter()
            .map(|edge| (self.node_id, edge))
            .collect();
        edges.extend(peers::list_edges(&self.peers).await.edges.into_values());
        registry::merge(edges).into_values().collect()
    }

    /// Picks something of the edges of all nodes that answer. For those who wait for edges: however many do, peers are asked
    /// rarely, and nothing is copied but what is picked.
    pub async fn pick<T>(&self, pick: impl Fn(&PeerEdge) -> Option<T>) -> Vec<T> {
        let elsewhere = self.elsewhere().await;
        self.registry.lock().pick(&elsewhere.edges, pick)
    }

    /// Views that connected edges follow; `None` if some node does not say.
    pub(crate) async fn views_in_use(&self) -> Option<BTreeSet<String>> {
        self.of_connected(|edge| &edge.view_id).await
    }

    /// Names of connected edges; `None` if some node does not say.
    pub(crate) async fn connected(&self) -> Option<BTreeSet<String>> {
        self.of_connected(|edge| &edge.edge_id).await
    }

    async fn of_connected(&self, field: fn(&PeerEdge) -> &String) -> Option<BTreeSet<String>> {
        let pick = |edge: &PeerEdge| edge.connected.then(|| field(edge).clone());
        let elsewhere = self.elsewhere().await;
        let picked = self.registry.lock().pick(&elsewhere.edges, pick);
        elsewhere.is_complete.then(|| picked.into_iter().collect())
    }

    async fn elsewhere(&self) -> Arc<Elsewhere> {
        let mut heard = self.heard.lock().await;
        let asked = Instant::now();
        if let Some(heard) = heard.as_ref().filter(|heard| asked < heard.until) {
            return Arc::clone(&heard.elsewhere);
        }
        let elsewhere = Arc::new(peers::list_edges(&self.peers).await);
        // With very many edges the answer takes its time: peers are busy with it for half of theirs at most.
        let until = Instant::now() + asked.elapsed().max(HEARD_MIN);
        *heard = Some(Heard {
            elsewhere: Arc::clone(&elsewhere),
            until,
        });
        elsewhere
    }

    /// Asks an edge that is connected to `node`, which may be this one.
    ///
    /// # Errors
    /// Says why there is no answer.
    pub async fn ask(
        &self,
        node: u64,
        edge_id: &str,
        question: ask::Kind,
        deadline: Instant,
    ) -> Result<answer::Kind, AskError> {
        if node == self.node_id {
            self.ask_own(edge_id, question, deadline).await
        } else {
            peers::ask(&self.peers, node, edge_id, question, deadline).await
        }
    }

    /// Queries an edge that is connected to this node.
    ///
    /// # Errors
    /// Fails if the edge is not connected, is busy, or does not respond before the deadline.
    pub async fn ask_own(
        &self,
        edge_id: &str,
        question: ask::Kind,
        deadline: Instant,
    ) -> Result<answer::Kind, AskError> {
        let line = self.registry.lock().line(edge_id)?;
        line.ask(question, deadline).await
    }

    /// Tells somebody who waits for edges when to look.
    pub fn lookout(&self) -> Lookout {
        Lookout::new(self.changed.subscribe())
    }

    /// Lists an edge as connected until the guard is dropped. What it is asked meanwhile comes out of the
    /// receiver.
    pub(crate) fn connect(
        self: &Arc<Self>,
        hello: &ValidHello,
        view_id: &str,
    ) -> (Connected, mpsc::Receiver<Asked>) {
        let (line, asked) = Line::new();
        let (session, replaced) = self.registry.lock().connect(hello, view_id, line, now_ms());
        self.notify();
        let connected = Connected::new(Arc::clone(self), hello.edge_id.clone(), session, replaced);
        (connected, asked)
    }

    /// Lists an edge that was rejected for its settings, so that operators see why it is not connected.
    pub(crate) fn reject(&self, edge: PeerEdge, reason: String) {
        self.registry.lock().reject(edge, reason, now_ms());
        self.notify();
    }

    pub(super) fn report(&self, edge_id: &str, session: u64, report: &Report) {
        self.registry
            .lock()
            .report(edge_id, session, report, now_ms());
        self.notify();
    }

    /// Wakes nobody: those who wait do so for what edges say of it.
    pub(super) fn published(&self, edge_id: &str, session: u64, position: &Position) {
        self.registry.lock().published(edge_id, session, position);
    }

    pub(super) fn disconnect(&self, edge_id: &str, session: u64) {
        self.registry.lock().disconnect(edge_id, session, now_ms());
        self.notify();
    }

    /// Wakes those that wait for a change. This is called for every message of an edge, and mostly nobody waits.
    fn notify(&self) {
        if self.changed.receiver_count() > 0 {
            self.changed.send_modify(|version| *version += 1);
        }
    }
}

async fn forget(directory: Arc<EdgeDirectory>) {
    let mut every = tokio::time::interval(registry::FORGET_EVERY);
    loop {
        every.tick().await;
        if directory.registry.lock().forget(now_ms()) {
            directory.notify();
        }
    }
}

//! Edges connected through a relay. This node admits, lists and queries them like its own; their
//! configuration comes from the relay.

use std::{collections::HashMap, future::pending};

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_control_credentials::EdgeIdentity;
use tidegate_proto::sync::v1::{
    EdgeMessage, NodeMessage, RelayedEdge, RelayedHello, RelayedReply, node_message,
    relayed_edge::Kind, relayed_reply::Kind as Reply,
};
use tidegate_state::EnvironmentId;
use tidegate_sync::node::{Effect, Input, NodeSession, SessionParams};
use tokio::sync::mpsc;

use super::{
    admission::{self, AdmissionError},
    queries::PendingQueries,
    service::SyncState,
};

/// Maximum number of edges per relay.
const EDGES_MAX: usize = 5_000;
/// Maximum queued reports per edge. Further ones are dropped; the next report repeats everything.
const REPORTS_MAX: usize = 16;
/// Maximum replies queued for the relay's stream before the edges wait.
const REPLIES_MAX: usize = 64;

/// The edges of one relay, for the lifetime of its stream.
pub(super) struct RelayedEdges<'a> {
    relay: Relay<'a>,
    reports: HashMap<u64, mpsc::Sender<EdgeMessage>>,
    sessions: FuturesUnordered<BoxFuture<'a, u64>>,
    replies: mpsc::Receiver<NodeMessage>,
}

/// The relay itself.
#[derive(Clone)]
struct Relay<'a> {
    shared: &'a SyncState,
    identity: &'a EdgeIdentity,
    view_id: String,
    /// A separate queue, not the relay's outbox: one task drives both that stream and these edges,
    /// and would deadlock on a full outbox.
    replies: mpsc::Sender<NodeMessage>,
}

impl<'a> RelayedEdges<'a> {
    /// Creates the state for a relay without edges.
    pub(super) fn new(shared: &'a SyncState, identity: &'a EdgeIdentity, view_id: &str) -> Self {
        let (sender, replies) = mpsc::channel(REPLIES_MAX);
        Self {
            relay: Relay {
                shared,
                identity,
                view_id: view_id.to_owned(),
                replies: sender,
            },
            replies,
            reports: HashMap::new(),
            sessions: FuturesUnordered::new(),
        }
    }

    /// Handles a message from the relay about an edge.
    pub(super) fn handle(&mut self, message: RelayedEdge) {
        let stream = message.stream;
        match message.kind {
            Some(Kind::Hello(hello)) => {
                let (reports, inbound) = mpsc::channel(REPORTS_MAX);
                let is_full = self.reports.len() >= EDGES_MAX;
                self.reports.insert(stream, reports);
                let relay = self.relay.clone();
                self.sessions.push(Box::pin(async move {
                    let result = if is_full {
                        Err(AdmissionError::Busy)
                    } else {
                        relay.serve_edge(stream, *hello, inbound).await
                    };
                    if let Err(rejection) = result {
                        let reject = admission::reject(&relay.shared.parts.consensus, &rejection);
                        relay.reply(stream, Reply::Refused(reject)).await;
                    }
                    stream
                }));
            }
            Some(Kind::Said(inbound)) => {
                if let Some(reports) = self.reports.get(&stream) {
                    let _ = reports.try_send(*inbound);
                }
            }
            Some(Kind::Left(_)) => {
                self.reports.remove(&stream);
            }
            // A message from a newer relay.
            None => {}
        }
    }

    /// Drives all relayed edges and returns the next message for the relay.
    pub(super) async fn next(&mut self) -> NodeMessage {
        loop {
            tokio::select! {
                Some(stream) = self.sessions.next() => {
                    // The same stream ID may have been announced again.
                    let reports = self.reports.get(&stream);
                    if reports.is_some_and(mpsc::Sender::is_closed) {
                        self.reports.remove(&stream);
                    }
                }
                reply = self.replies.recv() => match reply {
                    Some(reply) => return reply,
                    // Unreachable: this struct holds a sender.
                    None => pending().await,
                },
            }
        }
    }
}

impl Relay<'_> {
    /// Admits one edge and keeps it listed until it disconnects or is closed.
    async fn serve_edge(
        &self,
        stream: u64,
        hello: RelayedHello,
        mut inbound: mpsc::Receiver<EdgeMessage>,
    ) -> Result<(), AdmissionError> {
        let parts = &self.shared.parts;
        let identity = parts.access.authenticate_relayed(&hello.certificate)?;
        let hello = hello.hello.unwrap_or_default();
        let admitted = admission::admit(self.shared, &identity, hello).await?;
        if admitted.view_id != self.view_id {
            return Err(AdmissionError::ViewMismatch(self.view_id.clone()));
        }
        if inbound.is_closed() {
            // The edge has disconnected meanwhile and may have a new stream, which this one would
            // replace.
            return Ok(());
        }
        self.reply(stream, Reply::Admitted(true)).await;
        let edge_id = admitted.edge_id();
        let (connected, mut incoming) = parts.edges.connect(&admitted.hello, &admitted.view_id);
        connected.set_relay(&self.identity.name);
        let environment = EnvironmentId::unchecked(&admitted.hello.environment);
        let rejections = self.shared.recorder.for_edge(&edge_id, &environment);
        // With nothing published, this session sends nothing; it only parses the edge's reports.
        let params = SessionParams {
            newest: None,
            ..admitted.params
        };
        let (mut session, _) = NodeSession::open(params, 0);
        let mut queries = PendingQueries::default();
        let mut newest = admitted.newest;
        newest.mark_changed();
        let invalidated = parts.access.invalidated(&identity);
        tokio::pin!(invalidated);
        loop {
            tokio::select! {
                biased;
                why = &mut invalidated => return Err(AdmissionError::Closed(why)),
                Some(incoming) = incoming.recv() => {
                    if let Some(ask) = queries.register(incoming) {
                        self.reply(stream, Reply::Ask(ask)).await;
                    }
                }
                Ok(()) = newest.changed() => {
                    let position = newest.borrow_and_update().as_ref().map(|newest| newest.position);
                    if let Some(position) = position {
                        connected.published(&position);
                    }
                }
                message = inbound.recv() => {
                    let Some(message) = message else { return Ok(()) };
                    for effect in session.handle(Input::Edge(message), 0) {
                        match effect {
                            Effect::Report(report) => {
                                connected.report(&report);
                                rejections.record_report(&report, &newest);
                            }
                            Effect::QueryResponse(answer) => queries.complete(answer),
                            Effect::Send(_) | Effect::LoadDelta { .. } | Effect::LoadObjects { .. } | Effect::Close(_) => {}
                        }
                    }
                }
                // Polled after the branch above, so that a stream the relay has announced again
                // closes silently and the new one continues.
                why = connected.replaced() => return Err(AdmissionError::Closed(why)),
            }
        }
    }

    async fn reply(&self, stream: u64, kind: Reply) {
        let reply = RelayedReply {
            stream,
            kind: Some(kind),
        };
        let message = NodeMessage {
            kind: Some(node_message::Kind::Relayed(reply)),
        };
        // Fails only if the relay is gone, which drops this task too.
        let _ = self.replies.send(message).await;
    }
}

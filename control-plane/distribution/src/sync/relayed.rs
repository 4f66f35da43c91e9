//! Edges that follow through a relay. This node decides who may, lists them and asks them questions as if they were its
//! own; their configuration comes from the relay.

use std::{collections::HashMap, future::pending};

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_control_auth::EdgeIdentity;
use tidegate_proto::sync::v1::{
    EdgeMessage, NodeMessage, RelayedEdge, RelayedHello, RelayedReply, node_message,
    relayed_edge::Kind, relayed_reply::Kind as Reply,
};
use tidegate_sync::node::{Effect, Input, NodeSession, Opening};
use tokio::sync::mpsc;

use super::{
    admission::{self, Refused},
    questions::Questions,
    service::Shared,
};

/// Edges that one relay may have.
const EDGES_MAX: usize = 5_000;
/// Reports of one edge that wait here. More are dropped: the next says all of it again.
const REPORTS_MAX: usize = 16;
/// Replies that wait for the stream of the relay to take them; beyond it the edges wait.
const REPLIES_MAX: usize = 64;

/// The edges of one relay, for as long as its own stream lasts.
pub(super) struct Relayed<'a> {
    relay: Relay<'a>,
    reports: HashMap<u64, mpsc::Sender<EdgeMessage>>,
    following: FuturesUnordered<BoxFuture<'a, u64>>,
    replies: mpsc::Receiver<NodeMessage>,
}

/// The relay itself.
#[derive(Clone)]
struct Relay<'a> {
    shared: &'a Shared,
    identity: &'a EdgeIdentity,
    view_id: String,
    /// Not the way to the relay itself: whoever drives that stream also drives the edges here, and both would wait for
    /// each other once it is full.
    replies: mpsc::Sender<NodeMessage>,
}

impl<'a> Relayed<'a> {
    /// Nobody follows through the edge yet.
    pub(super) fn new(shared: &'a Shared, identity: &'a EdgeIdentity, view_id: &str) -> Self {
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
            following: FuturesUnordered::new(),
        }
    }

    /// Handles a message of the relay about an edge.
    pub(super) fn take(&mut self, message: RelayedEdge) {
        let stream = message.stream;
        match message.kind {
            Some(Kind::Hello(hello)) => {
                let (reports, said) = mpsc::channel(REPORTS_MAX);
                let is_full = self.reports.len() >= EDGES_MAX;
                self.reports.insert(stream, reports);
                let relay = self.relay.clone();
                self.following.push(Box::pin(async move {
                    let followed = match is_full {
                        true => Err(Refused::Busy),
                        false => relay.follow(stream, *hello, said).await,
                    };
                    if let Err(refused) = followed {
                        let reject = admission::reject(&relay.shared.parts.consensus, &refused);
                        relay.reply(stream, Reply::Refused(reject)).await;
                    }
                    stream
                }));
            }
            Some(Kind::Said(said)) => {
                if let Some(reports) = self.reports.get(&stream) {
                    let _ = reports.try_send(*said);
                }
            }
            Some(Kind::Left(_)) => {
                self.reports.remove(&stream);
            }
            // Something a newer relay says.
            None => {}
        }
    }

    /// Keeps all of them listed, and gives what the relay is to be told next.
    pub(super) async fn next(&mut self) -> NodeMessage {
        loop {
            tokio::select! {
                Some(stream) = self.following.next() => {
                    // The same stream may have been announced anew.
                    let reports = self.reports.get(&stream);
                    if reports.is_some_and(mpsc::Sender::is_closed) {
                        self.reports.remove(&stream);
                    }
                }
                reply = self.replies.recv() => match reply {
                    Some(reply) => return reply,
                    // Never: a sender is kept here.
                    None => pending().await,
                },
            }
        }
    }
}

impl Relay<'_> {
    /// Admits one edge and keeps it listed until it leaves or has to go.
    async fn follow(
        &self,
        stream: u64,
        hello: RelayedHello,
        mut said: mpsc::Receiver<EdgeMessage>,
    ) -> Result<(), Refused> {
        let parts = &self.shared.parts;
        let identity = parts.access.relayed(&hello.certificate)?;
        let hello = hello.hello.unwrap_or_default();
        let admitted = admission::admit(self.shared, &identity, hello).await?;
        if admitted.view_id != self.view_id {
            return Err(Refused::OtherView(self.view_id.clone()));
        }
        if said.is_closed() {
            // The edge has left meanwhile, and may have another stream, which this one would end.
            return Ok(());
        }
        self.reply(stream, Reply::Admitted(true)).await;
        let edge_id = admitted.edge_id();
        let (connected, mut asked) = parts.edges.connect(&admitted.hello, &admitted.view_id);
        connected.through(&self.identity.name);
        let recorder = &self.shared.recorder;
        let refusals = recorder.for_edge(&edge_id, &admitted.hello.environment);
        // Nothing is sent by this session, for want of anything published: it only reads what the edge reports.
        let opening = Opening {
            newest: None,
            ..admitted.opening
        };
        let (mut session, _) = NodeSession::open(opening, 0);
        let mut questions = Questions::default();
        let mut newest = admitted.newest;
        newest.mark_changed();
        let ended = parts.access.ended(&identity);
        tokio::pin!(ended);
        loop {
            tokio::select! {
                biased;
                why = &mut ended => return Err(Refused::Ended(why)),
                Some(asked) = asked.recv() => {
                    if let Some(ask) = questions.ask(asked) {
                        self.reply(stream, Reply::Ask(ask)).await;
                    }
                }
                Ok(()) = newest.changed() => {
                    let position = newest.borrow_and_update().as_ref().map(|newest| newest.position);
                    if let Some(position) = position {
                        connected.published(&position);
                    }
                }
                message = said.recv() => {
                    let Some(message) = message else { return Ok(()) };
                    for effect in session.handle(Input::Edge(message), 0) {
                        match effect {
                            Effect::Report(report) => {
                                connected.report(&report);
                                refusals.note(&report, &newest);
                            }
                            Effect::Answer(answer) => questions.answered(answer),
                            Effect::Send(_) | Effect::LoadDelta { .. } | Effect::LoadObjects { .. } | Effect::Close(_) => {}
                        }
                    }
                }
                // After the one above: what the relay has announced anew ends without a word, and the new one goes on.
                why = connected.replaced() => return Err(Refused::Ended(why)),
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
        // The relay has gone if nobody takes it, and this ends with it.
        let _ = self.replies.send(message).await;
    }
}

//! Drives one session: reads and writes its stream, keeps its time, loads what it asks for.

use std::{
    future::pending,
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_control_auth::EdgeIdentity;
use tidegate_proto::sync::v1::{
    EdgeMessage, Hello, NodeMessage, SignedKeyset, edge_message, node_message,
};
use tidegate_sync::{
    limits::dead_after_ms,
    node::{Delta, Effect, Input, NodeSession, ObjectChange},
};
use tidegate_telemetry::clock::now_ms;
use tidegate_view::Hash;
use tidegate_wire::sync_stream::Inbound;
use tokio::{
    sync::{OwnedSemaphorePermit, mpsc, watch},
    time::{Instant, Sleep, sleep_until, timeout},
};
use tonic::Status;

use super::{
    admission::{self, Admitted, Refused},
    alone::left_alone,
    questions::Questions,
    refusals::EdgeRefusals,
    relayed::Relayed,
    service::Shared,
};
use crate::{
    edges::{Asked, Connected},
    views::Newest,
};

/// Time an edge has for its first message.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) type Outbox = mpsc::Sender<Result<NodeMessage, Status>>;

/// Serves one stream to its end.
pub(super) async fn serve(
    shared: &Shared,
    identity: EdgeIdentity,
    mut inbound: Inbound,
    outbox: Outbox,
) {
    let first = timeout(HELLO_TIMEOUT, inbound.message()).await;
    let Ok(Ok(Some(EdgeMessage {
        kind: Some(edge_message::Kind::Hello(hello)),
    }))) = first
    else {
        let _ = outbox
            .send(Err(Status::invalid_argument(
                "the first message must be Hello",
            )))
            .await;
        return;
    };
    let edge_id = tidegate_sync::limits::shorten(&hello.edge_id);
    match admit(shared, &identity, hello).await {
        // The edge has left meanwhile, and may have another stream, which this one would end.
        Ok(_) if outbox.is_closed() => {}
        Ok((admitted, turn)) => {
            let (driver, first) = Driver::open(shared, admitted, turn, outbox);
            driver.run(first, inbound, &identity).await;
        }
        Err(refused) => {
            if matches!(refused, Refused::Busy) {
                // Not worth a line each: thousands may be in this queue.
                tracing::debug!(edge_id, "edge sent elsewhere");
            } else {
                tracing::warn!(edge_id, identity = identity.id, %refused, "edge not taken");
            }
            let reject = admission::reject(&shared.parts.consensus, &refused);
            let message = NodeMessage {
                kind: Some(node_message::Kind::Reject(reject)),
            };
            let _ = outbox.send(Ok(message)).await;
        }
    }
}

async fn admit(
    shared: &Shared,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<(Admitted, Option<OwnedSemaphorePermit>), Refused> {
    let admitted = admission::admit(shared, identity, hello).await?;
    let turn = admission::wait_for_turn(shared, &admitted.opening).await?;
    Ok((admitted, turn))
}

/// Whether the stream goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Flow {
    On,
    Ended,
}

/// Everything but messages that a stream reacts to. An event that may happen again carries the channel to wait on.
enum Event {
    /// Answers [`Effect::LoadDelta`].
    Delta {
        from: Hash,
        delta: Option<Arc<Delta>>,
    },
    /// Answers [`Effect::LoadObjects`].
    Objects(Option<Vec<ObjectChange>>),
    /// An operator asks the edge a question.
    Asked(Asked, mpsc::Receiver<Asked>),
    /// There is a newer version of the view.
    Published(Newest),
    /// There is a newer keyset.
    Keysets(watch::Receiver<u64>),
    /// The edge is to follow another node: this one is about to stop, or cut off from the others.
    Draining,
    /// The stream has to end.
    Ended(Status),
    /// The view was removed. Its edges reconnect, which creates it again.
    Gone,
}

struct Driver<'a> {
    shared: &'a Shared,
    session: NodeSession,
    newest: Newest,
    view_id: String,
    /// Changes when there may be a newer keyset than the edge was told of.
    keysets: watch::Receiver<u64>,
    keyset_version: u64,
    link: Link,
    questions: Questions,
    /// Held until the edge has its first view.
    turn: Option<OwnedSemaphorePermit>,
    /// When the edge has to be gone, once it was asked to leave.
    drain_ends: Option<Instant>,
    /// Polled only when woken. Most events are rare and reach all streams at once: with a `select!` over their channels, every
    /// message would take the locks that thousands of streams share.
    events: FuturesUnordered<BoxFuture<'a, Event>>,
}

/// The two ways out of a session: to the edge, and to the directory.
struct Link {
    edge_id: Arc<str>,
    outbox: Outbox,
    connected: Connected,
    refusals: EdgeRefusals,
    origin: Instant,
    patience: Duration,
}

impl<'a> Driver<'a> {
    fn open(
        shared: &'a Shared,
        admitted: Admitted,
        turn: Option<OwnedSemaphorePermit>,
        outbox: Outbox,
    ) -> (Self, Vec<Effect>) {
        let edge_id = admitted.edge_id();
        let edges = &shared.parts.edges;
        let (connected, questions) = edges.connect(&admitted.hello, &admitted.view_id);
        if let Some(newest) = &admitted.opening.newest {
            connected.published(&newest.position);
        }
        tracing::info!(%edge_id, view_id = admitted.view_id, "edge connected");
        let refusals = shared
            .recorder
            .for_edge(&edge_id, &admitted.hello.environment);
        let origin = Instant::now();
        let beat_ms = shared.parts.settings.beat_ms;
        let (session, first) = NodeSession::open(admitted.opening, 0);
        let patience = Duration::from_millis(dead_after_ms(beat_ms));
        let link = Link {
            edge_id,
            outbox,
            connected,
            refusals,
            origin,
            patience,
        };
        let events = FuturesUnordered::<BoxFuture<'a, Event>>::new();
        events.push(Box::pin(asked(questions)));
        events.push(Box::pin(published(admitted.newest.clone())));
        events.push(Box::pin(keyset_added(admitted.keysets.clone())));
        let driver = Self {
            shared,
            session,
            newest: admitted.newest,
            view_id: admitted.view_id,
            keysets: admitted.keysets,
            keyset_version: admitted.keyset_version,
            link,
            questions: Questions::default(),
            turn,
            drain_ends: None,
            events,
        };
        (driver, first)
    }

    async fn run(mut self, first: Vec<Effect>, mut inbound: Inbound, identity: &'a EdgeIdentity) {
        let shared = self.shared;
        let replaced = self.link.connected.replaced();
        self.events.push(Box::pin(async move {
            Event::Ended(ended(shared, identity, replaced).await)
        }));
        self.events.push(Box::pin(async move {
            tokio::select! {
                () = shared.parts.drain.cancelled() => {}
                () = left_alone(shared.parts.alone.clone()) => {}
            }
            Event::Draining
        }));
        let mut relayed = identity
            .relays
            .then(|| Relayed::new(shared, identity, &self.view_id));
        let mut timer = pin!(sleep_until(self.link.origin));
        let mut flow = self.perform(first).await;
        while flow == Flow::On && self.drain_ends.is_none_or(|end| Instant::now() < end) {
            self.wind(timer.as_mut());
            flow = tokio::select! {
                message = inbound.message() => self.heard(message, relayed.as_mut()).await,
                Some(event) = self.events.next() => self.happened(event).await,
                reply = reply_to(relayed.as_mut()) => self.link.send(reply).await,
                () = &mut timer => self.step(Input::Tick).await,
            };
        }
        tracing::info!(edge_id = %self.link.edge_id, view_id = self.view_id, "edge disconnected");
    }

    /// Has the timer wait for what is due next. It is left alone if that is the same as before: all streams share the
    /// clockwork behind it.
    fn wind(&self, timer: Pin<&mut Sleep>) {
        let due = self.link.origin + Duration::from_millis(self.session.deadline_ms());
        let due = self.drain_ends.map_or(due, |end| end.min(due));
        if timer.deadline() != due {
            timer.reset(due);
        }
    }

    async fn heard(
        &mut self,
        message: Result<Option<EdgeMessage>, Status>,
        relayed: Option<&mut Relayed<'_>>,
    ) -> Flow {
        match message {
            Ok(Some(EdgeMessage {
                kind: Some(edge_message::Kind::Relayed(message)),
            })) => {
                let Some(relayed) = relayed else {
                    let edge_id = &self.link.edge_id;
                    tracing::warn!(%edge_id, "it relays, and its token was not for that");
                    return Flow::Ended;
                };
                relayed.take(*message);
                Flow::On
            }
            Ok(Some(message)) => self.step(Input::Edge(message)).await,
            Ok(None) => Flow::Ended,
            Err(status) => {
                tracing::debug!(edge_id = %self.link.edge_id, %status, "stream broke");
                Flow::Ended
            }
        }
    }

    async fn happened(&mut self, event: Event) -> Flow {
        match event {
            Event::Delta { from, delta } => self.step(Input::Delta { from, delta }).await,
            Event::Objects(objects) => self.step(Input::Objects(objects)).await,
            Event::Asked(question, questions) => {
                self.events.push(Box::pin(asked(questions)));
                match self.questions.ask(question) {
                    Some(ask) => self.step(Input::Ask(ask)).await,
                    None => Flow::On,
                }
            }
            Event::Published(mut newest) => {
                let version = newest.borrow_and_update().clone();
                self.events.push(Box::pin(published(newest)));
                // It may be the first version that a new key signed, so the edge needs that key before.
                if self.send_keysets().await == Flow::Ended {
                    return Flow::Ended;
                }
                let Some(version) = version else {
                    return Flow::On;
                };
                self.link.connected.published(&version.position);
                self.step(Input::Published(version)).await
            }
            Event::Keysets(keysets) => {
                self.events.push(Box::pin(keyset_added(keysets)));
                self.send_keysets().await
            }
            Event::Draining => {
                self.drain_ends = Some(Instant::now() + self.shared.parts.settings.drain);
                self.step(drain(self.shared)).await
            }
            Event::Ended(why) => {
                self.link.close(why).await;
                Flow::Ended
            }
            Event::Gone => Flow::Ended,
        }
    }

    /// Passes an input to the session and performs the effects.
    async fn step(&mut self, input: Input) -> Flow {
        let now_ms = self.link.now_ms();
        let effects = self.session.handle(input, now_ms);
        if self.session.is_idle() {
            self.turn = None;
        }
        self.perform(effects).await
    }

    async fn perform(&mut self, effects: Vec<Effect>) -> Flow {
        let views = &self.shared.parts.views;
        for effect in effects {
            match effect {
                Effect::Send(message) => {
                    if self.link.send(message).await == Flow::Ended {
                        return Flow::Ended;
                    }
                }
                Effect::LoadDelta { from, to } => {
                    let view_id = self.view_id.clone();
                    self.events.push(Box::pin(async move {
                        let delta = views.delta(&view_id, from, to).await;
                        Event::Delta { from, delta }
                    }));
                }
                Effect::LoadObjects { wanted, .. } => {
                    self.events.push(Box::pin(async move {
                        Event::Objects(views.objects(wanted).await)
                    }));
                }
                Effect::Report(report) => {
                    self.link.connected.report(&report);
                    self.link.refusals.note(&report, &self.newest);
                }
                Effect::Answer(answer) => self.questions.answered(answer),
                Effect::Close(reason) => {
                    self.link.close(Status::aborted(reason.to_string())).await;
                    return Flow::Ended;
                }
            }
        }
        Flow::On
    }

    /// Sends the keysets that the edge does not know yet.
    async fn send_keysets(&mut self) -> Flow {
        if !self.keysets.has_changed().unwrap_or(false) {
            return Flow::On;
        }
        self.keysets.mark_unchanged();
        match self.newer_keysets() {
            Some(keysets) => self.step(Input::Keysets(keysets)).await,
            None => Flow::On,
        }
    }

    fn newer_keysets(&mut self) -> Option<Vec<SignedKeyset>> {
        match admission::keysets_after(&self.shared.parts.consensus, self.keyset_version) {
            Ok((keysets, version)) if !keysets.is_empty() => {
                self.keyset_version = version;
                Some(keysets)
            }
            Ok(_) => None,
            Err(error) => {
                tracing::error!(%error, "keysets cannot be read");
                None
            }
        }
    }
}

async fn asked(mut questions: mpsc::Receiver<Asked>) -> Event {
    match questions.recv().await {
        Some(question) => Event::Asked(question, questions),
        // No more questions can come.
        None => pending().await,
    }
}

async fn published(mut newest: Newest) -> Event {
    match newest.changed().await {
        Ok(()) => Event::Published(newest),
        Err(_gone) => Event::Gone,
    }
}

async fn keyset_added(mut keysets: watch::Receiver<u64>) -> Event {
    match keysets.changed().await {
        Ok(()) => Event::Keysets(keysets),
        Err(_gone) => Event::Gone,
    }
}

/// The next message for an edge behind this relay; never resolves if the edge is no relay.
async fn reply_to(relayed: Option<&mut Relayed<'_>>) -> NodeMessage {
    match relayed {
        Some(relayed) => relayed.next().await,
        None => pending().await,
    }
}

/// Resolves when the edge may not go on with this stream.
async fn ended(
    shared: &Shared,
    identity: &EdgeIdentity,
    replaced: impl Future<Output = Status>,
) -> Status {
    tokio::select! {
        why = shared.parts.access.ended(identity) => why,
        why = replaced => why,
    }
}

/// Asks the edge to follow another node.
fn drain(shared: &Shared) -> Input {
    let deadline_ms = shared.parts.settings.drain.as_millis();
    Input::Drain {
        addresses: admission::other_nodes(shared.parts.consensus.status()),
        deadline_ms: u32::try_from(deadline_ms).unwrap_or(u32::MAX),
    }
}

impl Link {
    fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Tells the edge why its stream ends.
    async fn close(&self, why: Status) {
        tracing::info!(edge_id = %self.edge_id, why = %why.message(), "stream closed");
        let _ = timeout(self.patience, self.outbox.send(Err(why))).await;
    }

    /// A connection that takes nothing for longer than a dead edge may be silent is dead.
    async fn send(&self, mut message: NodeMessage) -> Flow {
        if let Some(node_message::Kind::Beat(beat)) = &mut message.kind {
            beat.now_ms = now_ms();
        }
        match timeout(self.patience, self.outbox.send(Ok(message))).await {
            Ok(Ok(())) => Flow::On,
            Ok(Err(_)) | Err(_) => Flow::Ended,
        }
    }
}

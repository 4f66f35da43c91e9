//! Drives one sync session: stream I/O, timers, and the loads that it requests.

use std::{
    future::pending,
    pin::{Pin, pin},
    sync::Arc,
    time::Duration,
};

use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_control_credentials::EdgeIdentity;
use tidegate_model::tags::UNTAGGED_ONLY_SINCE;
use tidegate_proto::sync::v1::{
    EdgeMessage, Hello, NodeMessage, SignedKeyset, edge_message, node_message,
};
use tidegate_state::{EnvironmentId, query::feature_level};
use tidegate_sync::{
    limits::dead_after_ms,
    node::{Delta, Effect, Input, NodeSession},
    object_change::ObjectChange,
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
    admission::{self, AdmissionError, Admitted},
    isolation::isolated_too_long,
    queries::PendingQueries,
    rejections::EdgeRejections,
    relayed::RelayedEdges,
    service::SyncState,
};
use crate::{
    edges::{ConnectionGuard, EdgeQuery},
    views::LatestView,
};

/// Timeout for an edge's first message.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) type Outbox = mpsc::Sender<Result<NodeMessage, Status>>;

/// Serves one stream until it closes.
pub(super) async fn serve(
    shared: &SyncState,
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
        // The edge has disconnected meanwhile and may have a new stream, which this one would
        // replace.
        Ok(_) if outbox.is_closed() => {}
        Ok((admitted, transfer_permit)) => {
            let (driver, first) = Driver::open(shared, admitted, transfer_permit, outbox);
            driver.run(first, inbound, &identity).await;
        }
        Err(rejection) => {
            if matches!(rejection, AdmissionError::Busy) {
                // Debug level, since thousands of edges may be waiting.
                tracing::debug!(edge_id, "edge redirected to another node");
            } else {
                tracing::warn!(edge_id, identity = identity.id, %rejection, "edge rejected");
            }
            let reject = admission::reject(&shared.parts.consensus, &rejection);
            let message = NodeMessage {
                kind: Some(node_message::Kind::Reject(reject)),
            };
            let _ = outbox.send(Ok(message)).await;
        }
    }
}

async fn admit(
    shared: &SyncState,
    identity: &EdgeIdentity,
    hello: Hello,
) -> Result<(Admitted, Option<OwnedSemaphorePermit>), AdmissionError> {
    let admitted = admission::admit(shared, identity, hello).await?;
    let transfer_permit = admission::acquire_transfer_permit(shared, &admitted.params).await?;
    Ok((admitted, transfer_permit))
}

/// Whether the stream continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum StreamStatus {
    Open,
    Closed,
}

/// Events of a stream other than inbound messages. A recurring event carries the channel to wait on
/// again.
enum Event {
    /// Result of [`Effect::LoadDelta`].
    Delta {
        from: Hash,
        delta: Option<Arc<Delta>>,
    },
    /// Result of [`Effect::LoadObjects`].
    Objects(Option<Vec<ObjectChange>>),
    /// An operator query for the edge.
    Query(EdgeQuery, mpsc::Receiver<EdgeQuery>),
    /// There is a newer version of the view.
    Published(LatestView),
    /// There is a newer keyset.
    Keysets(watch::Receiver<u64>),
    /// The edge must switch nodes, because this one is stopping or isolated.
    Draining,
    /// The stream must close.
    Close(Status),
    /// The view was removed. Its edges reconnect, which creates it again.
    ViewRemoved,
}

struct Driver<'a> {
    shared: &'a SyncState,
    session: NodeSession,
    newest: LatestView,
    view_id: String,
    /// Changes when there may be a keyset that the edge has not received.
    keysets: watch::Receiver<u64>,
    keyset_version: u64,
    /// See [`Admitted::awaits_level`].
    awaits_level: bool,
    link: Link,
    queries: PendingQueries,
    /// Full transfer permit, held until the edge has its first view.
    transfer_permit: Option<OwnedSemaphorePermit>,
    /// Deadline for the edge to disconnect, once it has been asked to.
    drain_deadline: Option<Instant>,
    /// Polled only when woken. Most events are rare and reach all streams at once: with a `select!` over their channels, every
    /// message would take the locks that thousands of streams share.
    events: FuturesUnordered<BoxFuture<'a, Event>>,
}

/// Outputs of a session: to the edge and to the directory.
struct Link {
    edge_id: Arc<str>,
    outbox: Outbox,
    connected: ConnectionGuard,
    rejections: EdgeRejections,
    origin: Instant,
    send_timeout: Duration,
}

impl<'a> Driver<'a> {
    fn open(
        shared: &'a SyncState,
        admitted: Admitted,
        transfer_permit: Option<OwnedSemaphorePermit>,
        outbox: Outbox,
    ) -> (Self, Vec<Effect>) {
        let edge_id = admitted.edge_id();
        let edges = &shared.parts.edges;
        let (connected, queries) = edges.connect(&admitted.hello, &admitted.view_id);
        if let Some(newest) = &admitted.params.newest {
            connected.published(&newest.position);
        }
        tracing::info!(%edge_id, view_id = admitted.view_id, "edge connected");
        let rejections = shared.recorder.for_edge(
            &edge_id,
            &EnvironmentId::unchecked(&admitted.hello.environment),
        );
        let origin = Instant::now();
        let beat_ms = shared.parts.settings.beat_ms;
        let (session, first) = NodeSession::open(admitted.params, 0);
        let send_timeout = Duration::from_millis(dead_after_ms(beat_ms));
        let link = Link {
            edge_id,
            outbox,
            connected,
            rejections,
            origin,
            send_timeout,
        };
        let events = FuturesUnordered::<BoxFuture<'a, Event>>::new();
        events.push(Box::pin(next_query(queries)));
        events.push(Box::pin(published(admitted.newest.clone())));
        events.push(Box::pin(keyset_added(admitted.keysets.clone())));
        let driver = Self {
            shared,
            session,
            newest: admitted.newest,
            view_id: admitted.view_id,
            keysets: admitted.keysets,
            keyset_version: admitted.keyset_version,
            awaits_level: admitted.awaits_level,
            link,
            queries: PendingQueries::default(),
            transfer_permit,
            drain_deadline: None,
            events,
        };
        (driver, first)
    }

    async fn run(mut self, first: Vec<Effect>, mut inbound: Inbound, identity: &'a EdgeIdentity) {
        let shared = self.shared;
        let replaced = self.link.connected.replaced();
        self.events.push(Box::pin(async move {
            Event::Close(closed(shared, identity, replaced).await)
        }));
        self.events.push(Box::pin(async move {
            tokio::select! {
                () = shared.parts.drain.cancelled() => {}
                () = isolated_too_long(shared.parts.isolated.clone()) => {}
            }
            Event::Draining
        }));
        let mut relayed = identity
            .relays
            .then(|| RelayedEdges::new(shared, identity, &self.view_id));
        let mut timer = pin!(sleep_until(self.link.origin));
        let mut stream_status = self.perform(first).await;
        while stream_status == StreamStatus::Open
            && self.drain_deadline.is_none_or(|end| Instant::now() < end)
        {
            self.reset_timer(timer.as_mut());
            stream_status = tokio::select! {
                message = inbound.message() => self.on_message(message, relayed.as_mut()).await,
                Some(event) = self.events.next() => self.on_event(event).await,
                reply = reply_to(relayed.as_mut()) => self.link.send(reply).await,
                () = &mut timer => self.step(Input::Tick).await,
            };
        }
        tracing::info!(edge_id = %self.link.edge_id, view_id = self.view_id, "edge disconnected");
    }

    /// Sets the timer to the next deadline, only if that changed, because all streams share the
    /// timer wheel.
    fn reset_timer(&self, timer: Pin<&mut Sleep>) {
        let due = self.link.origin + Duration::from_millis(self.session.deadline_ms());
        let due = self.drain_deadline.map_or(due, |end| end.min(due));
        if timer.deadline() != due {
            timer.reset(due);
        }
    }

    async fn on_message(
        &mut self,
        message: Result<Option<EdgeMessage>, Status>,
        relayed: Option<&mut RelayedEdges<'_>>,
    ) -> StreamStatus {
        match message {
            Ok(Some(EdgeMessage {
                kind: Some(edge_message::Kind::Relayed(message)),
            })) => {
                let Some(relayed) = relayed else {
                    let edge_id = &self.link.edge_id;
                    tracing::warn!(%edge_id, "edge is relaying, but its token does not allow that");
                    return StreamStatus::Closed;
                };
                relayed.handle(*message);
                StreamStatus::Open
            }
            Ok(Some(message)) => self.step(Input::Edge(message)).await,
            Ok(None) => StreamStatus::Closed,
            Err(status) => {
                tracing::debug!(edge_id = %self.link.edge_id, %status, "stream failed");
                StreamStatus::Closed
            }
        }
    }

    async fn on_event(&mut self, event: Event) -> StreamStatus {
        match event {
            Event::Delta { from, delta } => self.step(Input::Delta { from, delta }).await,
            Event::Objects(objects) => self.step(Input::Objects(objects)).await,
            Event::Query(query, queries) => {
                self.events.push(Box::pin(next_query(queries)));
                match self.queries.register(query) {
                    Some(ask) => self.step(Input::Query(ask)).await,
                    None => StreamStatus::Open,
                }
            }
            Event::Published(mut newest) => {
                let version = newest.borrow_and_update().clone();
                self.events.push(Box::pin(published(newest)));
                // This may be the first version signed by a new key, so send the keyset first.
                if self.send_keysets().await == StreamStatus::Closed {
                    return StreamStatus::Closed;
                }
                let Some(version) = version else {
                    return StreamStatus::Open;
                };
                self.link.connected.published(&version.position);
                self.step(Input::Published(version)).await
            }
            Event::Keysets(keysets) => {
                self.events.push(Box::pin(keyset_added(keysets)));
                self.send_keysets().await
            }
            Event::Draining => {
                self.drain_deadline = Some(Instant::now() + self.shared.parts.settings.drain);
                self.step(drain(self.shared)).await
            }
            Event::Close(status) => {
                self.link.close(status).await;
                StreamStatus::Closed
            }
            Event::ViewRemoved => StreamStatus::Closed,
        }
    }

    /// Passes an input to the session and performs the effects.
    async fn step(&mut self, input: Input) -> StreamStatus {
        let now_ms = self.link.now_ms();
        let effects = self.session.handle(input, now_ms);
        if self.session.is_idle() {
            self.transfer_permit = None;
        }
        self.perform(effects).await
    }

    /// Returns whether the feature level now gives the edge a narrower view, which it gets by connecting again.
    fn is_view_outdated(&self) -> bool {
        self.awaits_level
            && feature_level(&self.shared.parts.consensus.state())
                .is_ok_and(|level| level >= UNTAGGED_ONLY_SINCE)
    }

    async fn perform(&mut self, effects: Vec<Effect>) -> StreamStatus {
        // Checked before each message, so that nothing which is deployed at the new level reaches the edge.
        if self.is_view_outdated() {
            return StreamStatus::Closed;
        }
        let views = &self.shared.parts.views;
        for effect in effects {
            match effect {
                Effect::Send(message) => {
                    if self.link.send(message).await == StreamStatus::Closed {
                        return StreamStatus::Closed;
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
                    self.link.rejections.record_report(&report, &self.newest);
                }
                Effect::QueryResponse(response) => self.queries.complete(response),
                Effect::Close(reason) => {
                    self.link.close(Status::aborted(reason.to_string())).await;
                    return StreamStatus::Closed;
                }
            }
        }
        StreamStatus::Open
    }

    /// Sends the keysets that the edge does not have yet.
    async fn send_keysets(&mut self) -> StreamStatus {
        if !self.keysets.has_changed().unwrap_or(false) {
            return StreamStatus::Open;
        }
        self.keysets.mark_unchanged();
        match self.newer_keysets() {
            Some(keysets) => self.step(Input::Keysets(keysets)).await,
            None => StreamStatus::Open,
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
                tracing::error!(%error, "cannot read keysets");
                None
            }
        }
    }
}

async fn next_query(mut queries: mpsc::Receiver<EdgeQuery>) -> Event {
    match queries.recv().await {
        Some(query) => Event::Query(query, queries),
        // No more queries can arrive.
        None => pending().await,
    }
}

async fn published(mut newest: LatestView) -> Event {
    match newest.changed().await {
        Ok(()) => Event::Published(newest),
        Err(_gone) => Event::ViewRemoved,
    }
}

async fn keyset_added(mut keysets: watch::Receiver<u64>) -> Event {
    match keysets.changed().await {
        Ok(()) => Event::Keysets(keysets),
        Err(_gone) => Event::ViewRemoved,
    }
}

/// Returns the next message for an edge behind this relay; never resolves if the edge is not a
/// relay.
async fn reply_to(relayed: Option<&mut RelayedEdges<'_>>) -> NodeMessage {
    match relayed {
        Some(relayed) => relayed.next().await,
        None => pending().await,
    }
}

/// Resolves when the edge loses access or its stream is replaced.
async fn closed(
    shared: &SyncState,
    identity: &EdgeIdentity,
    replaced: impl Future<Output = Status>,
) -> Status {
    tokio::select! {
        why = shared.parts.access.invalidated(identity) => why,
        why = replaced => why,
    }
}

/// Builds the input that asks the edge to switch nodes.
fn drain(shared: &SyncState) -> Input {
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

    /// Sends the edge the status that closes its stream.
    async fn close(&self, status: Status) {
        tracing::info!(edge_id = %self.edge_id, why = %status.message(), "stream closed");
        let _ = timeout(self.send_timeout, self.outbox.send(Err(status))).await;
    }

    /// Sends a message. A connection that blocks for longer than the heartbeat timeout counts as
    /// dead.
    async fn send(&self, mut message: NodeMessage) -> StreamStatus {
        if let Some(node_message::Kind::Beat(beat)) = &mut message.kind {
            beat.now_ms = now_ms();
        }
        match timeout(self.send_timeout, self.outbox.send(Ok(message))).await {
            Ok(Ok(())) => StreamStatus::Open,
            Ok(Err(_)) | Err(_) => StreamStatus::Closed,
        }
    }
}

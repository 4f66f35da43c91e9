//! Drives the stream of one edge that follows through this relay.

use std::{pin::pin, sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_proto::sync::v1::{
    EdgeMessage, Hello, NodeMessage, Reject, RelayedHello, edge_message, node_message,
};
use tidegate_sync::{
    limits::{BEAT_MS, dead_after_ms},
    node::{Effect, Input, NodeSession, Opening, ValidHello, check_hello},
    version_cache::Version,
};
use tidegate_view::KeysetPosition;
use tidegate_wire::sync_stream::Inbound;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep_until, timeout},
};
use tonic::Status;

use super::{
    server::Relay,
    uplink::{Line, Word},
};

/// Time an edge has for its first message, the node to admit it, and this relay to be as far as the edge is.
const OPENING_TIMEOUT: Duration = Duration::from_secs(10);
/// Time an edge has to leave once it was asked to.
const DRAIN: Duration = Duration::from_secs(5);
/// A connection that takes nothing for longer than a dead edge may be silent is dead.
const PATIENCE: Duration = Duration::from_millis(dead_after_ms(BEAT_MS));

type Outbox = mpsc::Sender<Result<NodeMessage, Status>>;

/// Serves one stream to its end.
pub(super) async fn serve(
    relay: &Arc<Relay>,
    certificate: Bytes,
    mut inbound: Inbound,
    outbox: Outbox,
) {
    let first = timeout(OPENING_TIMEOUT, inbound.message()).await;
    let Ok(Ok(Some(EdgeMessage {
        kind: Some(edge_message::Kind::Hello(hello)),
    }))) = first
    else {
        let status = Status::invalid_argument("the first message must be Hello");
        let _ = outbox.send(Err(status)).await;
        return;
    };
    match open(relay, hello, certificate).await {
        Ok((stream, first)) => stream.run(first, inbound, outbox).await,
        Err(reject) => {
            tracing::info!(code = reject.code, detail = reject.detail, "edge not taken");
            let kind = Some(node_message::Kind::Reject(reject));
            let _ = outbox.send(Ok(NodeMessage { kind })).await;
        }
    }
}

/// One edge that follows through this relay.
struct Relayed<'a> {
    relay: &'a Arc<Relay>,
    line: Line<'a>,
    session: NodeSession,
    origin: Instant,
    newest: watch::Receiver<Option<Version>>,
    /// The newest keyset that the edge has, and the epoch of what it was given.
    keyset: KeysetPosition,
    view_id: String,
    loads: FuturesUnordered<BoxFuture<'static, Input>>,
}

/// Asks the node whether the edge may follow here, and waits until there is something for it.
async fn open(
    relay: &Arc<Relay>,
    hello: Hello,
    certificate: Bytes,
) -> Result<(Relayed<'_>, Vec<Effect>), Reject> {
    let valid = check_hello(hello.clone())
        .map_err(|refused| reject(refused.code(), &refused.to_string()))?;
    let mut line = relay.uplink.line(RelayedHello {
        hello: Some(hello),
        certificate,
    });
    match timeout(OPENING_TIMEOUT, line.next()).await {
        Ok(Word::Admitted) => {}
        Ok(Word::Refused(reject)) => return Err(reject),
        Ok(Word::Ask(_) | Word::CutOff) | Err(_) => {
            let detail = "this relay is cut off from the control plane";
            return Err(reject("UNAVAILABLE", detail));
        }
    }
    let mut newest = relay.newest.subscribe();
    let version = timeout(OPENING_TIMEOUT, reach(&mut newest, &valid)).await;
    let version = version
        .map_err(|_elapsed| reject("EDGE_AHEAD", "this relay is not as far as the edge yet"))?;
    let epoch = version.published.position.epoch;
    let known = valid.keysets_known_in(epoch);
    let (keysets, newest_keyset) = relay.shelf.keysets_after(known);
    let id = uuid::Uuid::new_v4();
    let view_id = version.view_id().to_owned();
    let opening = Opening {
        stream_id: id.to_string(),
        held: valid.held_of(&view_id),
        view_id: view_id.clone(),
        newest: Some(version.published),
        keysets,
        // An edge has them from a node, and believes nobody else.
        api_key_pepper: Bytes::new(),
        property_key: Bytes::new(),
        sources: relay.sources.borrow().clone(),
        beat_ms: BEAT_MS,
        seed: id.as_u64_pair().0,
    };
    let (session, first) = NodeSession::open(opening, 0);
    let relayed = Relayed {
        relay,
        line,
        session,
        origin: Instant::now(),
        newest,
        keyset: KeysetPosition {
            epoch,
            version: newest_keyset,
        },
        view_id,
        loads: FuturesUnordered::new(),
    };
    Ok((relayed, first))
}

/// Waits for a version that is no older than what the edge has.
async fn reach(newest: &mut watch::Receiver<Option<Version>>, edge: &ValidHello) -> Version {
    loop {
        let version = newest.borrow_and_update().clone();
        if let Some(version) = version {
            let held = edge.held_of(version.view_id());
            if held.is_none_or(|held| !version.published.position.is_before(&held)) {
                return version;
            }
        }
        if newest.changed().await.is_err() {
            // This relay ends, and with it whoever waits.
            std::future::pending::<()>().await;
        }
    }
}

fn reject(code: &str, detail: &str) -> Reject {
    Reject {
        code: code.to_owned(),
        detail: detail.to_owned(),
        addresses: Vec::new(),
    }
}

impl Relayed<'_> {
    async fn run(mut self, mut effects: Vec<Effect>, mut inbound: Inbound, outbox: Outbox) {
        let relay = self.relay;
        let mut stopping = pin!(relay.drain.cancelled());
        let mut timer = pin!(sleep_until(self.origin));
        let mut leaves: Option<Instant> = None;
        while self.perform(effects, &outbox).await {
            let due = self.origin + Duration::from_millis(self.session.deadline_ms());
            let due = leaves.map_or(due, |leaves| leaves.min(due));
            // Not reset needlessly: all streams share the lock of the timer wheel.
            if timer.deadline() != due {
                timer.as_mut().reset(due);
            }
            let input = tokio::select! {
                message = inbound.message() => {
                    let Ok(Some(message)) = message else { return };
                    self.line.report(&message);
                    Input::Edge(message)
                }
                Some(loaded) = self.loads.next() => loaded,
                word = self.line.next(), if leaves.is_none() => match word {
                    Word::Admitted => {
                        effects = Vec::new();
                        continue;
                    }
                    Word::Ask(ask) => Input::Ask(ask),
                    Word::Refused(reject) => {
                        let _ = outbox.send(Err(Status::permission_denied(reject.detail))).await;
                        return;
                    }
                    Word::CutOff => drain(&mut leaves),
                },
                () = &mut stopping, if leaves.is_none() => drain(&mut leaves),
                Ok(()) = self.newest.changed() => match self.published() {
                    Some(inputs) => {
                        let now_ms = self.now_ms();
                        effects = inputs.into_iter().flat_map(|input| self.session.handle(input, now_ms)).collect();
                        continue;
                    }
                    // Another view, since the tags of this relay have changed.
                    None => return,
                },
                () = &mut timer => match leaves {
                    Some(leaves) if leaves <= Instant::now() => return,
                    _ => Input::Tick,
                },
            };
            effects = self.session.handle(input, self.now_ms());
        }
    }

    /// A new version, after the keyset that may be needed to believe it.
    fn published(&mut self) -> Option<Vec<Input>> {
        let version = self.newest.borrow_and_update().clone()?;
        if version.view_id() != self.view_id {
            return None;
        }
        let epoch = version.published.position.epoch;
        // A cluster that is made of a backup begins its epoch with an older version than the edge may have.
        let known = match epoch > self.keyset.epoch {
            true => 0,
            false => self.keyset.version,
        };
        let (keysets, version_told) = self.relay.shelf.keysets_after(known);
        self.keyset = KeysetPosition {
            epoch,
            version: version_told,
        };
        let mut inputs = Vec::new();
        if !keysets.is_empty() {
            inputs.push(Input::Keysets(keysets));
        }
        inputs.push(Input::Published(version.published));
        Some(inputs)
    }

    /// False when the stream has ended.
    async fn perform(&mut self, effects: Vec<Effect>, outbox: &Outbox) -> bool {
        for effect in effects {
            match effect {
                Effect::Send(message) => {
                    let sent = timeout(PATIENCE, outbox.send(Ok(message))).await;
                    if !matches!(sent, Ok(Ok(()))) {
                        return false;
                    }
                }
                Effect::LoadDelta { from, to } => {
                    let relay = Arc::clone(self.relay);
                    let made = tokio::task::spawn_blocking(move || relay.shelf.delta(from, &to));
                    self.loads.push(Box::pin(async move {
                        let delta = made.await.ok().flatten();
                        Input::Delta { from, delta }
                    }));
                }
                Effect::LoadObjects { of, wanted } => {
                    let objects = self.relay.shelf.objects(&of, wanted);
                    self.loads
                        .push(Box::pin(std::future::ready(Input::Objects(objects))));
                }
                // The line has passed them on as they were said.
                Effect::Report(_) | Effect::Answer(_) => {}
                Effect::Close(reason) => {
                    let status = Status::aborted(reason.to_string());
                    let _ = timeout(PATIENCE, outbox.send(Err(status))).await;
                    return false;
                }
            }
        }
        true
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// Asks the edge to follow somebody else, and gives it some time for that.
fn drain(leaves: &mut Option<Instant>) -> Input {
    *leaves = Some(Instant::now() + DRAIN);
    Input::Drain {
        addresses: Vec::new(),
        deadline_ms: u32::try_from(DRAIN.as_millis()).unwrap_or(u32::MAX),
    }
}

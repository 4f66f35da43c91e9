//! The streams of a simulated node: the real session of each edge, driven as the control plane drives it.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_proto::sync::v1::{EdgeMessage, NodeMessage, Reject, edge_message, node_message};
use tidegate_state::query;
use tidegate_sync::{
    edge::Position,
    keyset_to_wire,
    limits::KEYSET_CHAIN_MAX,
    node::{
        Delta, Effect, Input, NodeSession, ObjectChange, Opening, PublishedView, ValidHello,
        Wanted, check_hello,
    },
};
use tidegate_view::{Hash, SignedKeyset};
use tokio::{
    sync::watch,
    time::{Instant, sleep_until, timeout},
};

use super::{VIEW, process::Node};
use crate::{
    network::{Address, Duplex},
    world::World,
};

/// What an edge sends.
pub type ToNode = EdgeMessage;

/// What a node sends, and what a checker wants to know about it.
#[derive(Debug, Clone)]
pub struct ToEdge {
    /// The message.
    pub message: NodeMessage,
    /// With a beat on an idle stream: what the node believes the edge has by then.
    pub delivered: Option<Position>,
}

/// Interval of beats.
pub(crate) const BEAT_MS: u32 = 1_000;
/// Time an edge has for its first message.
const HELLO_TIMEOUT: Duration = Duration::from_secs(10);
/// Time this node takes to get as far as an edge that comes from elsewhere.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(2);

type Link = Duplex<ToEdge, ToNode>;

/// Where a stream takes from what it sends: a node, or an edge that relays.
pub(crate) trait Supply {
    /// Who it is.
    fn address(&self) -> Address;
    /// The newest published version.
    fn newest(&self) -> Option<Arc<PublishedView>>;
    /// Wakes when a version was published.
    fn watch(&self) -> watch::Receiver<u64>;
    /// The changes from a root to a version.
    fn delta(&self, from: Hash, to: Arc<PublishedView>) -> Option<Arc<Delta>>;
    /// Objects of a version.
    fn objects(&self, of: &PublishedView, wanted: Vec<Wanted>) -> Option<Vec<ObjectChange>>;
}

impl Supply for Node {
    fn address(&self) -> Address {
        self.id
    }

    fn newest(&self) -> Option<Arc<PublishedView>> {
        self.views.newest()
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.views.watch()
    }

    fn delta(&self, from: Hash, to: Arc<PublishedView>) -> Option<Arc<Delta>> {
        self.views.delta(from, to)
    }

    fn objects(&self, _of: &PublishedView, wanted: Vec<Wanted>) -> Option<Vec<ObjectChange>> {
        self.views.objects(wanted)
    }
}

/// Serves one stream to its end; runs as a task of the node.
pub(crate) async fn serve(world: World, node: Node, mut link: Link) {
    let first = timeout(HELLO_TIMEOUT, link.inbox.recv()).await;
    let Ok(Some(EdgeMessage {
        kind: Some(edge_message::Kind::Hello(hello)),
    })) = first
    else {
        return;
    };
    let hello = match check_hello(hello) {
        Ok(hello) => hello,
        Err(refused) => return world.violated(format!("a real Hello is refused: {refused}")),
    };
    let cluster = query::cluster(&node.consensus.state()).expect("memory can be read");
    let epoch = cluster.map_or(0, |cluster| cluster.value.epoch);
    // A higher epoch starts the revisions again.
    if let Some(held) = hello.held.filter(|held| held.epoch >= epoch) {
        let mut grown = node.views.watch_index();
        let reached = grown.wait_for(|index| *index >= held.revision);
        if !matches!(timeout(ADMISSION_TIMEOUT, reached).await, Ok(Ok(_))) {
            return reject(&link).await;
        }
    }
    if let Some(opening) = opening(&world, &node, &hello) {
        follow(&world, &node, link, opening).await;
    }
}

pub(crate) async fn reject(link: &Link) {
    let reject = Reject {
        code: "EDGE_AHEAD".to_owned(),
        ..Reject::default()
    };
    let message = NodeMessage {
        kind: Some(node_message::Kind::Reject(reject)),
    };
    let delivered = None;
    // The edge may be gone.
    let _ = link.outbox.send(ToEdge { message, delivered }).await;
}

/// `None` while the node does not know the cluster's environment yet.
fn opening(world: &World, node: &Node, hello: &ValidHello) -> Option<Opening> {
    let state = node.consensus.state();
    let environment =
        query::environment(&state, &hello.environment).expect("memory can be read")?;
    let keysets = query::keysets(&state, hello.keyset_version, KEYSET_CHAIN_MAX);
    let keysets = keysets.expect("memory can be read").into_iter();
    let keysets = keysets.map(|record| {
        let signed = SignedKeyset::decode(&record.bytes).expect("a stored keyset is well-formed");
        keyset_to_wire(&signed)
    });
    Some(Opening {
        stream_id: "stream".to_owned(),
        view_id: VIEW.to_owned(),
        held: hello.held_of(VIEW),
        newest: node.views.newest(),
        keysets: keysets.collect(),
        api_key_pepper: environment.value.api_key_pepper,
        property_key: Bytes::new(),
        sources: Vec::new(),
        beat_ms: BEAT_MS,
        seed: world.dice.next(),
    })
}

/// Drives the session of one stream until it ends.
pub(crate) async fn follow(world: &World, supply: &impl Supply, mut link: Link, opening: Opening) {
    let origin = Instant::now();
    let now_ms = || u64::try_from(origin.elapsed().as_millis()).unwrap_or(u64::MAX);
    let mut published = supply.watch();
    let mut newest = opening.newest.clone();
    let (mut session, effects) = NodeSession::open(opening, now_ms());
    let mut inputs = Vec::new();
    if !perform(world, supply, &link, &session, effects, &mut inputs).await {
        return;
    }
    loop {
        let due = origin + Duration::from_millis(session.deadline_ms());
        let input = if let Some(input) = inputs.pop() {
            input
        } else {
            tokio::select! {
                biased;
                message = link.inbox.recv() => match message {
                    Some(message) => Input::Edge(message),
                    None => return,
                },
                changed = published.changed() => {
                    let now = supply.newest();
                    let is_newer = position(&now) != position(&newest);
                    newest = now;
                    match &newest {
                        _ if changed.is_err() => return,
                        Some(newest) if is_newer => Input::Published(Arc::clone(newest)),
                        _ => continue,
                    }
                }
                () = sleep_until(due) => Input::Tick,
            }
        };
        let effects = session.handle(input, now_ms());
        if !perform(world, supply, &link, &session, effects, &mut inputs).await {
            return;
        }
    }
}

fn position(view: &Option<Arc<PublishedView>>) -> Option<Position> {
    view.as_ref().map(|view| view.position)
}

/// False when the stream has ended.
async fn perform(
    world: &World,
    supply: &impl Supply,
    link: &Link,
    session: &NodeSession,
    effects: Vec<Effect>,
    inputs: &mut Vec<Input>,
) -> bool {
    for effect in effects {
        match effect {
            Effect::Send(message) => {
                let beat = match &message.kind {
                    Some(node_message::Kind::Beat(beat)) if session.is_idle() => Some(beat),
                    _ => None,
                };
                let delivered = beat.and_then(|beat| world.position_of(beat.published.as_ref()));
                let message = world.liars.pass(supply.address(), message);
                for message in message {
                    if link
                        .outbox
                        .send(ToEdge { message, delivered })
                        .await
                        .is_err()
                    {
                        return false;
                    }
                }
            }
            Effect::LoadDelta { from, to } => {
                let delta = supply.delta(from, to);
                inputs.push(Input::Delta { from, delta });
            }
            Effect::LoadObjects { of, wanted } => {
                inputs.push(Input::Objects(supply.objects(&of, wanted)));
            }
            Effect::Report(_) | Effect::Answer(_) => {}
            Effect::Close(_) => return false,
        }
    }
    true
}

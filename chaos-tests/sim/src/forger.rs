//! An attacker who has the signing key and intercepts all edge connections.

use std::sync::Arc;

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_proto::sync::v1::{EdgeMessage, edge_message};
use tidegate_sync::{
    edge::Position,
    node::{Delta, Effect, Input, NodeSession, PublishedView, SessionParams, check_hello},
    object_change::ObjectChange,
};
use tidegate_view::{EMPTY_ROOT, FORMAT, Manifest, SignedManifest, Signer, ViewTree, object_hash};

use crate::{
    network::Duplex,
    node::{ToEdge, ToNode, VIEW},
    trust::TRUST_DOMAIN,
    world::World,
};

/// Higher than any genuine revision of the same epoch.
const REVISION: u64 = 1 << 63;
const KIND: &str = "api";
const ID: &str = "evil";
const OBJECT: Bytes = Bytes::from_static(b"everything goes to the thief");

/// The attacker. Inactive until it has a key.
#[derive(Debug, Default)]
pub struct Forger {
    view: Mutex<Option<Arc<PublishedView>>>,
}

impl Forger {
    /// Impersonates all nodes with this key. Returns the forged position.
    pub fn impersonate(&self, signer: &dyn Signer) -> Position {
        let view = forge(signer);
        let position = view.position;
        *self.view.lock() = Some(Arc::new(view));
        position
    }

    /// Stops intercepting edges.
    pub fn stop(&self) {
        *self.view.lock() = None;
    }

    pub(crate) fn view(&self) -> Option<Arc<PublishedView>> {
        self.view.lock().clone()
    }
}

fn forge(signer: &dyn Signer) -> PublishedView {
    let mut tree = ViewTree::new();
    tree.insert(KIND, ID, object_hash(&OBJECT), OBJECT.len() as u64);
    let manifest = Manifest {
        format: FORMAT,
        trust_domain: TRUST_DOMAIN.to_owned(),
        view_id: VIEW.to_owned(),
        epoch: 1,
        revision: REVISION,
        root: tree.root(),
        objects: tree.len(),
        bytes: tree.bytes(),
        prev_root: EMPTY_ROOT,
        min_edge_level: 1,
        session_key_version: 0,
        issued_ms: 0,
        key_id: signer.key_id().to_owned(),
    };
    PublishedView {
        position: manifest.position(),
        manifest: SignedManifest::sign(&manifest, signer).expect("the key is there"),
        tree,
    }
}

/// Serves the forged view as a node would serve a real one.
pub(crate) async fn serve(
    world: World,
    forged: Arc<PublishedView>,
    mut link: Duplex<ToEdge, ToNode>,
) {
    let Some(EdgeMessage {
        kind: Some(edge_message::Kind::Hello(hello)),
    }) = link.inbox.recv().await
    else {
        return;
    };
    let hello = check_hello(hello).expect("a real Hello is valid");
    let params = SessionParams {
        stream_id: "thief".to_owned(),
        view_id: VIEW.to_owned(),
        held: hello.held_of(VIEW),
        newest: Some(Arc::clone(&forged)),
        keysets: Vec::new(),
        api_key_pepper: Bytes::new(),
        property_key: Bytes::new(),
        sources: Vec::new(),
        beat_ms: 1_000,
        seed: world.rng.next(),
    };
    let (mut session, mut effects) = NodeSession::open(params, world.trace.now_ms());
    loop {
        let mut inputs = Vec::new();
        for effect in effects {
            match effect {
                Effect::Send(message) => {
                    let delivered = None;
                    if link
                        .outbox
                        .send(ToEdge { message, delivered })
                        .await
                        .is_err()
                    {
                        return;
                    }
                }
                Effect::LoadDelta { from, to } => {
                    // The edge's previous content is unknown here, so only a new edge gets a delta.
                    let delta =
                        (from == EMPTY_ROOT).then(|| Arc::new(Delta::encode(from, to, [object()])));
                    inputs.push(Input::Delta { from, delta });
                }
                Effect::LoadObjects { wanted, .. } => {
                    let objects = wanted.iter().map(|_| object()).collect();
                    inputs.push(Input::Objects(Some(objects)));
                }
                Effect::Report(_) | Effect::QueryResponse(_) => {}
                Effect::Close(_) => return,
            }
        }
        let input = match inputs.pop() {
            Some(input) => input,
            None => match link.inbox.recv().await {
                Some(message) if world.forger.view().is_some() => Input::Edge(message),
                _ => return,
            },
        };
        effects = session.handle(input, world.trace.now_ms());
    }
}

fn object() -> ObjectChange {
    ObjectChange {
        kind: KIND.to_owned(),
        id: ID.to_owned(),
        object: Some(OBJECT),
    }
}

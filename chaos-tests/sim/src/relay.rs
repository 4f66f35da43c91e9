//! Simulated edges that hand on what they have verified: the shelf of the real relay, and the same sessions as a node's.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_proto::sync::v1::{EdgeMessage, edge_message};
use tidegate_sync::{
    edge::Preparation,
    node::{Delta, ObjectChange, Opening, PublishedView, ValidHello, Wanted, check_hello},
    version_cache::{Shelf, Version},
};
use tidegate_view::{Hash, SignedKeyset};
use tokio::{sync::watch, time::timeout};

use crate::{
    network::{Address, Duplex},
    node::{
        ToEdge, ToNode,
        sync::{BEAT_MS, Supply, follow, reject},
    },
    world::World,
};

/// Time an edge has for its first message, and this relay to be as far as the edge is.
const OPENING_TIMEOUT: Duration = Duration::from_secs(2);

/// What one edge has for others, while its process lives.
#[derive(Debug)]
pub(crate) struct Relay {
    address: Address,
    shelf: Shelf,
    newest: watch::Sender<Option<Version>>,
    published: watch::Sender<u64>,
}

impl Relay {
    pub(crate) fn new(address: Address) -> Self {
        Self {
            address,
            shelf: Shelf::default(),
            newest: watch::Sender::new(None),
            published: watch::Sender::new(0),
        }
    }

    pub(crate) fn put(&self, preparation: &Preparation) {
        let version = self.shelf.put(&preparation.view, &preparation.signed);
        self.newest.send_replace(Some(version));
        self.published.send_modify(|count| *count += 1);
    }

    pub(crate) fn keep_keysets(&self, chain: &[SignedKeyset]) {
        self.shelf.keep_keysets(chain);
    }
}

impl Supply for Relay {
    fn address(&self) -> Address {
        self.address
    }

    fn newest(&self) -> Option<Arc<PublishedView>> {
        let version = self.newest.borrow();
        version
            .as_ref()
            .map(|version| Arc::clone(&version.published))
    }

    fn watch(&self) -> watch::Receiver<u64> {
        self.published.subscribe()
    }

    fn delta(&self, from: Hash, to: Arc<PublishedView>) -> Option<Arc<Delta>> {
        self.shelf.delta(from, &to)
    }

    fn objects(&self, of: &PublishedView, wanted: Vec<Wanted>) -> Option<Vec<ObjectChange>> {
        self.shelf.objects(of, wanted)
    }
}

/// Serves one stream to its end; runs as a task of the edge that relays.
pub(crate) async fn serve(world: World, relay: Arc<Relay>, mut link: Duplex<ToEdge, ToNode>) {
    let first = timeout(OPENING_TIMEOUT, link.inbox.recv()).await;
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
    let mut newest = relay.newest.subscribe();
    let reached = newest.wait_for(|version| is_reached(version.as_ref(), &hello));
    let Ok(Ok(version)) = timeout(OPENING_TIMEOUT, reached)
        .await
        .map(|reached| reached.map(|version| version.clone()))
    else {
        return reject(&link).await;
    };
    let Some(version) = version else { return };
    let view_id = version.view_id().to_owned();
    let opening = Opening {
        stream_id: "relayed".to_owned(),
        held: hello.held_of(&view_id),
        view_id,
        newest: Some(version.published),
        keysets: relay.shelf.keysets_after(hello.keyset_version).0,
        api_key_pepper: Bytes::new(),
        property_key: Bytes::new(),
        sources: Vec::new(),
        beat_ms: BEAT_MS,
        seed: world.dice.next(),
    };
    follow(&world, &*relay, link, opening).await;
}

fn is_reached(version: Option<&Version>, edge: &ValidHello) -> bool {
    version.is_some_and(|version| {
        let held = edge.held_of(version.view_id());
        held.is_none_or(|held| !version.published.position.is_before(&held))
    })
}

//! Simulated relay edges: the real relay's version cache, served by the same sessions as a node
//! uses.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_proto::sync::v1::{EdgeMessage, edge_message};
use tidegate_sync::{
    edge::Preparation,
    node::{Delta, PublishedView, RequestedObject, SessionParams, ValidHello, check_hello},
    object_change::ObjectChange,
    version_cache::{Version, VersionCache},
};
use tidegate_view::{Hash, SignedKeyset};
use tokio::{sync::watch, time::timeout};

use crate::{
    network::{Address, Duplex},
    node::{
        ToEdge, ToNode,
        directory::Directory,
        sync::{BEAT_MS, ViewSource, follow, reject},
    },
    world::World,
};

/// Timeout for an edge's first message, and for this relay to catch up with the edge.
const HELLO_TIMEOUT: Duration = Duration::from_secs(2);

/// In-memory relay state of one edge.
#[derive(Debug)]
pub(crate) struct Relay {
    address: Address,
    pub(crate) directory: Directory,
    cache: VersionCache,
    newest: watch::Sender<Option<Version>>,
    published: watch::Sender<u64>,
}

impl Relay {
    pub(crate) fn new(address: Address) -> Self {
        Self {
            address,
            directory: Directory::default(),
            cache: VersionCache::default(),
            newest: watch::Sender::new(None),
            published: watch::Sender::new(0),
        }
    }

    pub(crate) fn put(&self, preparation: &Preparation) {
        let version = self.cache.put(&preparation.view, &preparation.signed);
        self.newest.send_replace(Some(version));
        self.published.send_modify(|count| *count += 1);
    }

    pub(crate) fn store_keysets(&self, chain: &[SignedKeyset]) {
        self.cache.set_keysets(chain);
    }
}

impl ViewSource for Relay {
    fn address(&self) -> Address {
        self.address
    }

    fn directory(&self) -> &Directory {
        &self.directory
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
        self.cache.delta(from, &to)
    }

    fn objects(
        &self,
        of: &PublishedView,
        wanted: Vec<RequestedObject>,
    ) -> Option<Vec<ObjectChange>> {
        self.cache.objects(of, wanted)
    }
}

/// Serves one stream until it closes. Runs as a task of the relaying edge.
pub(crate) async fn serve(world: World, relay: Arc<Relay>, mut link: Duplex<ToEdge, ToNode>) {
    let first = timeout(HELLO_TIMEOUT, link.inbox.recv()).await;
    let Ok(Some(EdgeMessage {
        kind: Some(edge_message::Kind::Hello(hello)),
    })) = first
    else {
        return;
    };
    let hello = match check_hello(hello) {
        Ok(hello) => hello,
        Err(error) => return world.violated(format!("a valid Hello was rejected: {error}")),
    };
    let mut newest = relay.newest.subscribe();
    let reached = newest.wait_for(|version| is_reached(version.as_ref(), &hello));
    let Ok(Ok(version)) = timeout(HELLO_TIMEOUT, reached)
        .await
        .map(|reached| reached.map(|version| version.clone()))
    else {
        return reject(&link).await;
    };
    let Some(version) = version else { return };
    let view_id = version.view_id().to_owned();
    let params = SessionParams {
        stream_id: "relayed".to_owned(),
        held: hello.held_of(&view_id),
        view_id,
        newest: Some(version.published),
        keysets: relay.cache.keysets_after(hello.keyset_version).0,
        api_key_pepper: Bytes::new(),
        property_key: Bytes::new(),
        sources: Vec::new(),
        beat_ms: BEAT_MS,
        seed: world.rng.next(),
    };
    follow(&world, &*relay, link, &hello, params).await;
}

fn is_reached(version: Option<&Version>, edge: &ValidHello) -> bool {
    version.is_some_and(|version| {
        let held = edge.held_of(version.view_id());
        held.is_none_or(|held| !version.published.position.is_before(&held))
    })
}

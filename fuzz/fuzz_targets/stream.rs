//! Arbitrary messages on the stream between an edge and its node, in either direction: nothing
//! panics, nothing unsigned is prepared, and responses are bounded.

#![no_main]

use std::sync::Arc;

use libfuzzer_sys::fuzz_target;
use prost::Message as _;
use tidegate_proto::sync::v1::{EdgeMessage, Hello, NodeMessage};
use tidegate_sync::{
    edge::{self, EdgeSession, MinRevisions, Position},
    node::{self, NodeSession, PublishedView, SessionParams, check_hello},
};
use tidegate_view::{RootPin, SignedManifest, ViewTree};

/// Messages of one run.
const MESSAGES_MAX: usize = 64;

fuzz_target!(|data: &[u8]| {
    if let Ok(hello) = Hello::decode(data) {
        let _ = check_hello(hello);
    }
    let mut edge = edge();
    edge.handle(edge::Input::Connected, 0);
    for message in messages::<NodeMessage>(data) {
        for effect in edge.handle(edge::Input::Node(message), 1) {
            // The fuzzer has no signing key.
            assert!(!matches!(
                effect,
                edge::Effect::Prepare(_) | edge::Effect::Activate(_)
            ));
        }
    }
    let (mut node, _) = NodeSession::open(session_params(), 0);
    for message in messages::<EdgeMessage>(data) {
        let effects = node.handle(node::Input::Edge(message), 1);
        assert!(effects.len() <= 2 * tidegate_sync::limits::WANT_ITEMS_MAX);
    }
});

/// Messages that follow each other, each after its length.
fn messages<M: prost::Message + Default>(mut data: &[u8]) -> impl Iterator<Item = M> {
    let next = move || M::decode_length_delimited(&mut data).ok();
    std::iter::from_fn(next).take(MESSAGES_MAX)
}

fn edge() -> EdgeSession {
    let boot = edge::StartupState {
        info: edge::EdgeInfo::default(),
        pin: RootPin([7; 32]),
        trust: None,
        held: None,
        is_active: false,
        rejections: Vec::new(),
        min_revisions: MinRevisions::default(),
        seed: 1,
    };
    EdgeSession::new(boot, 0)
}

/// A node with one object to serve.
fn session_params() -> SessionParams {
    let mut tree = ViewTree::new();
    tree.insert("api", "a", [1; 32], 1);
    let position = Position {
        epoch: 1,
        revision: 1,
        root: tree.root(),
    };
    let manifest = SignedManifest {
        manifest: vec![1].into(),
        signature: vec![1; 64],
        key_id: "online".into(),
    };
    SessionParams {
        stream_id: "1".into(),
        view_id: "DEFAULT/".into(),
        held: None,
        newest: Some(Arc::new(PublishedView {
            position,
            manifest,
            tree,
        })),
        keysets: Vec::new(),
        api_key_pepper: Default::default(),
        property_key: Default::default(),
        sources: Vec::new(),
        beat_ms: 10_000,
        seed: 1,
    }
}

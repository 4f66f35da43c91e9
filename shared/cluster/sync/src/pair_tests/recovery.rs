//! Recovery from lost streams, restarts, backups and faulty nodes.

use bytes::Bytes;
use tidegate_proto::sync::v1::{Changes, NodeMessage, node_message};

use super::world::{ControlPlane, HEARTBEAT_MS, Pair, plane_with};
use crate::{
    edge::{self, AlarmCode},
    node,
};

/// The backup is from before the newest keys and revisions that the edge knows.
#[test]
fn edge_follows_restored_cluster() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    let (revision, keysets) = (pair.plane.revision, pair.plane.keysets.len());
    for _ in 0..3 {
        pair.plane.rotate();
        pair.plane.put("api-0", b"lost".to_vec());
        pair.plane.publish();
    }
    pair.connect();
    pair.settle();
    pair.assert_converged();
    pair.plane.restore(revision, keysets);
    for (object, restarts) in [("new", false), ("newer", true)] {
        pair.plane.put("api-0", object.as_bytes().to_vec());
        pair.plane.publish();
        if restarts {
            pair.restart_edge();
        }
        pair.connect();
        pair.settle();
        pair.assert_converged();
        pair.plane.rotate();
    }
    assert_eq!(pair.alarms, []);
}

/// The edge stopped before activating its newest version, and reconnects to a node that does not
/// have it yet.
#[test]
fn lagging_node_activates_held_view() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.plane.put("api-0", b"second".to_vec());
    pair.publish();
    let newest = pair.plane.newest().unwrap();
    while pair.edge.held() != Some(newest.position) {
        assert!(pair.step(), "the edge never holds it");
    }
    pair.plane.versions.pop();
    pair.restart_edge();
    pair.connect();
    pair.settle();
    assert_ne!(pair.edge.active(), Some(newest.position));
    pair.plane.versions.push(newest);
    let caught_up = pair.plane.newest().unwrap();
    pair.feed_node(node::Input::Published(caught_up));
    pair.settle();
    pair.assert_converged();
    assert_eq!(pair.alarms, []);
}

#[test]
fn a_stream_that_breaks_under_any_message_loses_no_work() {
    for sent in 0..20 {
        let mut pair = Pair::new(plane_with(3, 10));
        pair.publish();
        pair.sends_left = Some(sent);
        pair.connect();
        pair.settle();
        pair.sends_left = None;
        pair.connect();
        pair.settle();
        pair.assert_converged();
    }
}

#[test]
fn losing_the_stream_at_any_step_loses_nothing() {
    let scenario = |lost_at: Option<usize>, kept: usize| {
        let mut pair = Pair::new(plane_with(40, 30_000));
        pair.plane.publish();
        pair.connect();
        pair.settle();
        pair.cut();
        pair.plane.kept = kept;
        pair.plane.put("api-3", vec![b'z'; 300_000]);
        pair.plane.content.remove("api-4");
        pair.plane.publish();
        pair.connect();
        let mut steps = 0;
        while pair.step() {
            steps += 1;
            if Some(steps) == lost_at {
                pair.connect();
            }
        }
        pair.assert_converged();
        assert_eq!(pair.alarms, []);
        steps
    };
    for kept in [64, 1] {
        let steps = scenario(None, kept);
        for lost_at in 1..=steps {
            scenario(Some(lost_at), kept);
        }
    }
}

#[test]
fn restarting_the_edge_at_any_step_never_goes_back() {
    let scenario = |restart_at: Option<usize>| {
        let mut pair = Pair::new(plane_with(5, 1_000));
        pair.plane.publish();
        pair.connect();
        let mut steps = 0;
        while pair.step() {
            steps += 1;
            if steps == 4 {
                pair.plane.put("api-0", b"changed".to_vec());
                pair.publish();
            }
            if Some(steps) == restart_at {
                pair.restart_edge();
                pair.connect();
            }
        }
        pair.assert_converged();
        steps
    };
    let steps = scenario(None);
    for restart_at in 1..=steps {
        scenario(Some(restart_at));
    }
}

#[test]
fn a_diverged_delta_is_repaired_by_a_merkle_diff_from_the_same_node() {
    let mut pair = Pair::new(plane_with(20, 100));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.plane.put("api-5", b"new".to_vec());
    pair.publish();
    // The chunk in flight is corrupted.
    for message in &mut pair.to_edge {
        if let Some(node_message::Kind::Changes(chunk)) = &mut message.kind {
            use prost::Message as _;
            let mut changes = Changes::decode(chunk.clone()).unwrap();
            changes.changes[0].object = Some(Bytes::from_static(b"nEw"));
            *chunk = changes.encode_to_vec().into();
        }
    }
    pair.settle();
    pair.assert_converged();
    assert_eq!(pair.alarms, [AlarmCode::Diverged]);
}

#[test]
fn both_sides_detect_heartbeat_timeout() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let later = pair.now_ms + 3 * u64::from(HEARTBEAT_MS);
    let node = pair.node.as_mut().unwrap().handle(node::Input::Tick, later);
    assert!(matches!(
        node[..],
        [node::Effect::Close(node::CloseReason::Dead)]
    ));
    let edge = pair.edge.handle(edge::Input::Tick, later);
    assert!(matches!(
        edge[..],
        [edge::Effect::Close(edge::CloseReason::Dead)]
    ));
}

#[test]
fn leaves_stalled_node() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let beat = NodeMessage {
        kind: Some(node_message::Kind::Beat(
            tidegate_proto::sync::v1::NodeBeat {
                published: Some(tidegate_proto::sync::v1::Position {
                    epoch: 1,
                    revision: 99,
                    root: vec![1; 32].into(),
                }),
                now_ms: 0,
            },
        )),
    };
    let mut closed = false;
    for _ in 0..3 {
        let effects = pair
            .edge
            .handle(edge::Input::Node(beat.clone()), pair.now_ms);
        closed = effects
            .iter()
            .any(|effect| matches!(effect, edge::Effect::Close(edge::CloseReason::Stalled)));
    }
    assert!(closed);
}

#[test]
fn leaves_untrusted_node_with_alarm() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.plane.keysets = ControlPlane::new().keysets;
    pair.connect();
    pair.settle();
    assert_eq!(pair.edge.active(), None);
    assert!(pair.alarms.contains(&AlarmCode::Keyset));
}

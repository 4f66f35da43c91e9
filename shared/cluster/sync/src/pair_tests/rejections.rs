//! Objects and views that an edge rejects.

use tidegate_proto::sync::v1::{NodeBeat, NodeMessage, node_message};
use tidegate_view::object_hash;

use super::world::{Pair, plane_with};
use crate::{
    edge::{self, AlarmCode, ObjectRejection},
    limits::{CREDIT_BYTES, NACK_NAMED_MAX},
    node::{RejectedObject, Report},
    wire::position_to_wire,
};

fn rejection(id: &str) -> ObjectRejection {
    ObjectRejection {
        kind: "api".to_owned(),
        id: id.to_owned(),
        code: "POLICY_UNKNOWN".to_owned(),
        path: "flows[0]".to_owned(),
        message: "no".to_owned(),
        kept_deployment: None,
    }
}

/// Returns the objects in the edge's last Nack.
fn nacked(pair: &Pair) -> Option<&[RejectedObject]> {
    let mut reports = pair.reports.iter().rev();
    reports.find_map(|report| match report {
        Report::Nacked { objects, .. } => Some(objects.as_slice()),
        _ => None,
    })
}

#[test]
fn rejected_objects_are_reported_and_block_nothing() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.rejections = vec![rejection("api-1")];
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.assert_converged();
    let [rejected] = nacked(&pair).unwrap() else {
        panic!("{:?}", pair.reports);
    };
    assert_eq!(
        (rejected.id.as_str(), rejected.code.as_str()),
        ("api-1", "POLICY_UNKNOWN")
    );
    let hash = object_hash(&pair.plane.content["api-1"]);
    assert_eq!(rejected.object_hash, hash);

    // Another node learns it too, although nothing is sent again.
    pair.reports.clear();
    pair.payload = 0;
    pair.connect();
    pair.settle();
    assert!(nacked(&pair).is_some());
    assert_eq!(pair.payload, 0);
}

/// A deployment that is not among those named must not count as active.
#[test]
fn reports_all_rejections_and_names_the_first() {
    let count = NACK_NAMED_MAX + 100;
    let mut pair = Pair::new(plane_with(count, 10));
    pair.rejections = (0..count)
        .map(|index| rejection(&format!("api-{index}")))
        .collect();
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let rejected = nacked(&pair).unwrap();
    for (index, rejected) in rejected.iter().enumerate() {
        let id = format!("api-{index}");
        let hash = object_hash(&pair.plane.content[&id]);
        assert_eq!(rejected.object_hash, hash, "{id}");
        let named = if index < NACK_NAMED_MAX { &*id } else { "" };
        assert_eq!(rejected.id, named);
    }
    assert_eq!(rejected.len(), count);
}

#[test]
fn recovers_after_uncompilable_view() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let first = pair.edge.active();
    pair.compiles = false;
    pair.plane.put("api-0", b"a defect shows".to_vec());
    pair.publish();
    pair.settle();
    assert_eq!(pair.edge.active(), first);
    let rejected = pair.plane.newest().unwrap().position;
    let reported = pair.reports.iter().find_map(|report| match report {
        Report::Rejected { position, code, .. } => Some((*position, code.as_str())),
        _ => None,
    });
    assert_eq!(reported, Some((Some(rejected), "INCOMPATIBLE")));
    assert!(!pair.reports.contains(&Report::Active(rejected)));
    assert_eq!(pair.alarms, [AlarmCode::Incompatible]);

    // It no longer waits for that version, nor leaves the node over it.
    for _ in 0..5 {
        let beat = NodeBeat {
            published: Some(position_to_wire(&rejected)),
            now_ms: 0,
        };
        let kind = Some(node_message::Kind::Beat(beat));
        let message = edge::Input::Node(NodeMessage { kind });
        let effects = pair.edge.handle(message, pair.now_ms);
        pair.perform_edge_effects(effects);
    }
    assert!(pair.node.is_some());
    pair.compiles = true;
    pair.plane.put("api-0", b"it does not".to_vec());
    pair.publish();
    pair.settle();
    pair.assert_converged();
}

/// A rejection implies credit for what was sent, as an ack does.
#[test]
fn rejected_views_leak_no_credit() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.compiles = false;
    let size = 15_000;
    for round in 0..2 * CREDIT_BYTES / size {
        let object = vec![b'x'; usize::try_from(size + round).unwrap()];
        pair.plane.put("api-0", object);
        pair.publish();
        pair.settle();
    }
    pair.compiles = true;
    pair.plane.put("api-0", b"it does".to_vec());
    pair.publish();
    pair.settle();
    pair.assert_converged();
}

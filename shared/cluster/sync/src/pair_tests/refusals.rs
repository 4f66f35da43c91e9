//! What an edge cannot use.

use tidegate_proto::sync::v1::{NodeBeat, NodeMessage, node_message};
use tidegate_view::object_hash;

use super::world::{Pair, plane_with};
use crate::{
    edge::{self, AlarmCode, PreparedObjectRefusal},
    limits::{CREDIT_BYTES, NACK_NAMED_MAX},
    node::{RefusedObject, Report},
    wire::position_to_wire,
};

fn refusal(id: &str) -> PreparedObjectRefusal {
    PreparedObjectRefusal {
        kind: "api".to_owned(),
        id: id.to_owned(),
        code: "POLICY_UNKNOWN".to_owned(),
        path: "flows[0]".to_owned(),
        message: "no".to_owned(),
        kept_deployment: None,
    }
}

/// What the edge said last that it cannot use.
fn nacked(pair: &Pair) -> Option<&[RefusedObject]> {
    let mut reports = pair.reports.iter().rev();
    reports.find_map(|report| match report {
        Report::Nacked { objects, .. } => Some(objects.as_slice()),
        _ => None,
    })
}

#[test]
fn refused_objects_are_reported_and_block_nothing() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.refuse = vec![refusal("api-1")];
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.assert_converged();
    let [refused] = nacked(&pair).unwrap() else {
        panic!("{:?}", pair.reports);
    };
    assert_eq!(
        (refused.id.as_str(), refused.code.as_str()),
        ("api-1", "POLICY_UNKNOWN")
    );
    let hash = object_hash(&pair.plane.content["api-1"]);
    assert_eq!(refused.object_hash, hash);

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
fn of_many_refused_objects_all_are_reported_and_the_first_are_named() {
    let count = NACK_NAMED_MAX + 100;
    let mut pair = Pair::new(plane_with(count, 10));
    pair.refuse = (0..count)
        .map(|index| refusal(&format!("api-{index}")))
        .collect();
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let refused = nacked(&pair).unwrap();
    for (index, refused) in refused.iter().enumerate() {
        let id = format!("api-{index}");
        let hash = object_hash(&pair.plane.content[&id]);
        assert_eq!(refused.object_hash, hash, "{id}");
        let named = if index < NACK_NAMED_MAX { &*id } else { "" };
        assert_eq!(refused.id, named);
    }
    assert_eq!(refused.len(), count);
}

#[test]
fn a_view_that_does_not_compile_is_refused_and_the_next_one_may_do() {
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
    let refused = pair.plane.newest().unwrap().position;
    let told = pair.reports.iter().find_map(|report| match report {
        Report::Refused { position, code, .. } => Some((*position, code.as_str())),
        _ => None,
    });
    assert_eq!(told, Some((Some(refused), "INCOMPATIBLE")));
    assert!(!pair.reports.contains(&Report::Active(refused)));
    assert_eq!(pair.alarms, [AlarmCode::Incompatible]);

    // It does not wait for that one any more, nor leave the node for it.
    for _ in 0..5 {
        let beat = NodeBeat {
            published: Some(position_to_wire(&refused)),
            now_ms: 0,
        };
        let kind = Some(node_message::Kind::Beat(beat));
        let message = edge::Input::Node(NodeMessage { kind });
        let effects = pair.edge.handle(message, pair.now_ms);
        pair.edge_does(effects);
    }
    assert!(pair.node.is_some());
    pair.compiles = true;
    pair.plane.put("api-0", b"it does not".to_vec());
    pair.publish();
    pair.settle();
    pair.assert_converged();
}

/// A refusal implies credit for what was sent, as an acknowledgement does.
#[test]
fn any_number_of_refused_views_uses_up_no_credit() {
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

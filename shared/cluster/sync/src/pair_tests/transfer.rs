//! Transfers of views and queries over a healthy stream.

use bytes::Bytes;
use tidegate_proto::sync::v1::{Ask, ChallengeAsk, DebugResult, answer, ask, debug_result};
use tidegate_view::{FileSigner, Order, SignedOrder};

use super::world::{Pair, Schedule, plane_with};
use crate::{
    edge::AlarmCode,
    node::{self, Report},
};

#[test]
fn a_new_edge_gets_the_view_and_runs_it() {
    let mut pair = Pair::new(plane_with(50, 100));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.assert_converged();
    let newest = pair.plane.newest().unwrap().position;
    assert!(pair.reports.contains(&Report::Active(newest)));
    assert_eq!(pair.alarms, []);
}

#[test]
fn an_edge_that_connects_before_the_first_manifest_waits_for_it() {
    let mut pair = Pair::new(plane_with(0, 0));
    pair.connect();
    pair.settle();
    assert_eq!(pair.edge.active(), None);
    pair.publish();
    pair.settle();
    pair.assert_converged();
}

/// An edge that has started again is told to run what it has, and a deployment may follow at once, while it still does
/// that. The edge once took that for a lie and left its only node alone.
#[test]
fn a_view_that_arrives_while_the_one_before_becomes_active_is_next() {
    for seed in 1..200 {
        let mut pair = Pair::new(plane_with(0, 0));
        pair.schedule = Schedule(seed);
        pair.plane.publish();
        pair.connect();
        pair.settle();
        pair.restart_edge();
        pair.connect();
        for _ in 0..seed % 20 {
            pair.step();
        }
        pair.plane.put("api-1", b"deployed".to_vec());
        pair.publish();
        pair.settle();
        pair.assert_converged();
        assert_eq!(pair.alarms, [], "seed {seed}");
    }
}

#[test]
fn a_question_is_answered_amid_a_transfer() {
    let mut pair = Pair::new(plane_with(100, 100_000));
    pair.plane.publish();
    pair.connect();
    for _ in 0..5 {
        pair.step();
    }
    let ask = Ask { id: 7, kind: None };
    pair.node_takes(node::Input::Ask(ask));
    pair.settle();
    pair.assert_converged();
    assert_eq!(
        pair.answers
            .iter()
            .map(|answer| answer.id)
            .collect::<Vec<_>>(),
        [7]
    );
    assert_eq!(pair.alarms, []);
}

/// Asks for a challenge, which the world makes of `id`, and sends an order that names one.
fn order(pair: &mut Pair, id: u64, challenge: u8, signer: &FileSigner) {
    let question = ask::Kind::Challenge(ChallengeAsk {});
    let kind = Some(question);
    pair.node_takes(node::Input::Ask(Ask { id, kind }));
    pair.settle();
    let order = Order {
        trust_domain: "test".to_owned(),
        edge_id: "edge-1".to_owned(),
        challenge: [challenge; 32],
        issued_ms: 0,
        content: Bytes::from(vec![challenge]),
    };
    let signed = crate::order_to_wire(SignedOrder::sign(&order, signer).unwrap());
    let kind = Some(ask::Kind::Debug(signed));
    pair.node_takes(node::Input::Ask(Ask { id: id + 100, kind }));
    pair.settle();
}

#[test]
fn an_order_runs_once_and_a_forged_one_ends_the_stream() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let key = FileSigner::from_pkcs8(&FileSigner::generate().unwrap()).unwrap();
    let key = std::mem::replace(&mut pair.plane.signer, key);
    order(&mut pair, 1, 1, &key);
    // The first challenge again.
    order(&mut pair, 2, 1, &key);
    assert_eq!(pair.ran, [Bytes::from_static(&[1])]);
    let last = pair.answers.pop().unwrap().kind;
    let Some(answer::Kind::Debug(DebugResult {
        kind: Some(debug_result::Kind::Refused(refusal)),
    })) = last
    else {
        panic!("{last:?}");
    };
    assert_eq!(refusal.code, "STALE");
    assert_eq!(pair.alarms, []);
    let forger = std::mem::replace(&mut pair.plane.signer, key);
    order(&mut pair, 3, 3, &forger);
    assert_eq!(pair.ran.len(), 1);
    assert_eq!(pair.alarms, [AlarmCode::Signature]);
    assert!(pair.node.is_none(), "the edge leaves a node that forges");
}

#[test]
fn a_change_costs_what_changed() {
    let mut pair = Pair::new(plane_with(2_000, 1_000));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.payload = 0;
    pair.plane.put("api-7", b"changed".to_vec());
    pair.plane.content.remove("api-8");
    pair.publish();
    pair.settle();
    pair.assert_converged();
    assert!(
        pair.payload < 200,
        "{} bytes for two small changes",
        pair.payload
    );
}

/// Another question and answer would delay each change by a way there and back, and cost its node as much again.
#[test]
fn a_change_is_active_without_another_word_of_the_node() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.plane.put("api-0", b"changed".to_vec());
    pair.publish();
    // Two messages there, what the edge does to prepare and to activate, one message back.
    assert_eq!(pair.settle(), 5);
    pair.assert_converged();
}

#[test]
fn an_edge_that_returns_to_another_node_gets_a_merkle_diff() {
    let mut pair = Pair::new(plane_with(2_000, 1_000));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.cut();
    for index in 0..20 {
        pair.plane.put(&format!("api-{index}"), b"changed".to_vec());
        pair.plane.content.remove(&format!("api-{}", 100 + index));
    }
    pair.plane.publish();
    pair.plane.kept = 1;
    pair.payload = 0;
    pair.connect();
    pair.settle();
    pair.assert_converged();
    assert!(
        pair.payload < 200_000,
        "{} bytes for forty small changes",
        pair.payload
    );
}

#[test]
fn payload_in_flight_stays_within_the_credit() {
    let mut pair = Pair::new(plane_with(100, 100_000));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.assert_converged();
    assert!(pair.payload > 10_000_000);
    assert!(
        pair.in_flight_max <= crate::limits::CREDIT_BYTES as usize,
        "{}",
        pair.in_flight_max
    );
}

#[test]
fn objects_larger_than_a_chunk_pass_one_by_one() {
    let mut pair = Pair::new(plane_with(5, 1_500_000));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    pair.assert_converged();
}

/// Each new version takes an object away that the edge has not got yet. It once began anew each time.
#[test]
fn a_new_edge_gets_its_first_view_while_that_changes_all_the_time() {
    let mut pair = Pair::new(plane_with(200, 50_000));
    pair.plane.publish();
    pair.plane.kept = 0;
    pair.connect();
    let mut steps = 0;
    while pair.edge.active().is_none() {
        assert!(steps < 2_000, "the edge gets nowhere");
        pair.step();
        steps += 1;
        if steps % 10 == 0 {
            let id = format!("api-{}", steps % 200);
            pair.plane.replace(&id, steps.to_string().into_bytes());
            pair.publish();
        }
    }
    assert!(pair.plane.versions.len() > 3, "{steps} steps");
    pair.settle();
    pair.assert_converged();
    assert_eq!(pair.alarms, []);
}

#[test]
fn edges_old_and_new_follow_after_any_number_of_signing_keys() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    for round in 0..70_u8 {
        pair.plane.rotate();
        let newest = pair.plane.keysets.last().unwrap();
        let keysets = vec![crate::keyset_to_wire(newest)];
        pair.node_takes(node::Input::Keysets(keysets));
        pair.plane.put("api-0", vec![round]);
        pair.publish();
        pair.settle();
    }
    pair.assert_converged();
    pair.restart_edge();
    pair.connect();
    pair.settle();
    pair.assert_converged();
    assert_eq!(pair.alarms, []);
    let mut newcomer = Pair::new(pair.plane);
    newcomer.connect();
    newcomer.settle();
    newcomer.assert_converged();
    assert_eq!(newcomer.alarms, []);
}

#[test]
fn a_slow_edge_skips_versions_in_between() {
    let mut pair = Pair::new(plane_with(10, 10));
    pair.plane.publish();
    pair.connect();
    for index in 0..20 {
        pair.plane.put("api-0", vec![b'y'; index]);
        pair.publish();
        pair.step();
    }
    pair.settle();
    pair.assert_converged();
    assert!(pair.active.len() < 20, "{} activations", pair.active.len());
}

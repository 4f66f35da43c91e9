//! Transfers of views and queries over a healthy stream.

use bytes::Bytes;
use tidegate_proto::sync::v1::{Ask, ChallengeAsk, DebugResult, answer, ask, debug_result};
use tidegate_view::{DebugRequest, FileSigner, SignedDebugRequest};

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

/// A restarted edge is told to activate its stored view, and a deployment may arrive meanwhile.
/// Regression test: the edge treated that as a protocol violation and left its only node.
#[test]
fn queues_view_during_activation() {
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
fn serves_query_during_transfer() {
    let mut pair = Pair::new(plane_with(100, 100_000));
    pair.plane.publish();
    pair.connect();
    for _ in 0..5 {
        pair.step();
    }
    let ask = Ask { id: 7, kind: None };
    pair.feed_node(node::Input::Query(ask));
    pair.settle();
    pair.assert_converged();
    assert_eq!(
        pair.responses
            .iter()
            .map(|answer| answer.id)
            .collect::<Vec<_>>(),
        [7]
    );
    assert_eq!(pair.alarms, []);
}

/// Requests a challenge, which the harness derives from `id`, then sends a debug request that names
/// `challenge`.
fn order(pair: &mut Pair, id: u64, challenge: u8, signer: &FileSigner) {
    let query = ask::Kind::Challenge(ChallengeAsk {});
    let kind = Some(query);
    pair.feed_node(node::Input::Query(Ask { id, kind }));
    pair.settle();
    let order = DebugRequest {
        trust_domain: "test".to_owned(),
        edge_id: "edge-1".to_owned(),
        challenge: [challenge; 32],
        issued_ms: 0,
        content: Bytes::from(vec![challenge]),
    };
    let signed = crate::debug_request_to_wire(SignedDebugRequest::sign(&order, signer).unwrap());
    let kind = Some(ask::Kind::Debug(signed));
    pair.feed_node(node::Input::Query(Ask { id: id + 100, kind }));
    pair.settle();
}

#[test]
fn debug_request_runs_once_and_forgery_closes_stream() {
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
    let last = pair.responses.pop().unwrap().kind;
    let Some(answer::Kind::Debug(DebugResult {
        kind: Some(debug_result::Kind::Refused(rejection)),
    })) = last
    else {
        panic!("{last:?}");
    };
    assert_eq!(rejection.code, "STALE");
    assert_eq!(pair.alarms, []);
    let forger = std::mem::replace(&mut pair.plane.signer, key);
    order(&mut pair, 3, 3, &forger);
    assert_eq!(pair.ran.len(), 1);
    assert_eq!(pair.alarms, [AlarmCode::Signature]);
    assert!(pair.node.is_none(), "the edge leaves a node that forges");
}

#[test]
fn transfers_only_the_change() {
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

/// An extra exchange would add a round trip to each change and double the node's cost.
#[test]
fn activates_without_extra_round_trip() {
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

/// Each new version removes an object that the edge has not fetched yet. Regression test: the
/// transfer restarted every time.
#[test]
fn first_sync_completes_under_churn() {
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
        pair.feed_node(node::Input::Keysets(keysets));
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
    let mut new_edge = Pair::new(pair.plane);
    new_edge.connect();
    new_edge.settle();
    new_edge.assert_converged();
    assert_eq!(new_edge.alarms, []);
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

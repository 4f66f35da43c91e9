//! Both halves against each other, in memory: loss of the stream at every step, restarts of
//! either side, any history.

mod lies;
mod refusals;
mod world;

use bytes::Bytes;
use proptest::prelude::*;
use tidegate_proto::sync::v1::{
    Ask, ChallengeAsk, Changes, DebugResult, NodeMessage, answer, ask, debug_result, node_message,
};
use tidegate_view::{FileSigner, Order, SignedOrder};

use self::world::{BEAT_MS, Pair, Plane, Schedule, plane_with};
use crate::{
    edge::{self, AlarmCode},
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

/// The backup is from before the newest keys and revisions that the edge knows.
#[test]
fn an_edge_follows_a_cluster_that_is_made_of_an_old_backup() {
    let mut pair = Pair::new(plane_with(3, 10));
    pair.plane.publish();
    let backup = (pair.plane.revision, pair.plane.keysets.len());
    for _ in 0..3 {
        pair.plane.rotate();
        pair.plane.put("api-0", b"lost".to_vec());
        pair.plane.publish();
    }
    pair.connect();
    pair.settle();
    pair.assert_converged();
    pair.plane.restore(backup);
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

/// It was stopped before it ran its newest version, and the node it comes back to has not got that yet.
#[test]
fn what_an_edge_holds_is_activated_by_a_node_that_was_behind() {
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
    pair.node_takes(node::Input::Published(caught_up));
    pair.settle();
    pair.assert_converged();
    assert_eq!(pair.alarms, []);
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
    // The chunk on its way is damaged.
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
fn silence_is_noticed_by_both_sides() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.connect();
    pair.settle();
    let later = pair.now_ms + 3 * u64::from(BEAT_MS);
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
fn a_node_that_announces_but_never_sends_is_left() {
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
fn a_node_of_another_trust_is_left_with_an_alarm() {
    let mut pair = Pair::new(plane_with(1, 1));
    pair.plane.publish();
    pair.plane.keysets = Plane::new().keysets;
    pair.connect();
    pair.settle();
    assert_eq!(pair.edge.active(), None);
    assert!(pair.alarms.contains(&AlarmCode::Keyset));
}

#[derive(Debug, Clone)]
enum Act {
    Put(u8, u8),
    Remove(u8),
    Publish,
    Step(u8),
    Cut,
    Connect,
    Restart,
    Forget,
}

fn act() -> impl Strategy<Value = Act> {
    prop_oneof![
        (0..12_u8, any::<u8>()).prop_map(|(id, byte)| Act::Put(id, byte)),
        (0..12_u8).prop_map(Act::Remove),
        Just(Act::Publish),
        (1..20_u8).prop_map(Act::Step),
        Just(Act::Cut),
        Just(Act::Connect),
        Just(Act::Restart),
        Just(Act::Forget),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Whatever happens, revisions at the edge only grow (asserted inside), and it converges.
    #[test]
    fn any_history_converges(
        acts in proptest::collection::vec(act(), 1..60),
        seed in 1..u64::MAX,
    ) {
        let mut pair = Pair::new(plane_with(4, 10));
        pair.schedule = Schedule(seed);
        for act in acts {
            match act {
                Act::Put(id, byte) => pair.plane.put(&format!("api-{id}"), vec![byte; 20]),
                Act::Remove(id) => {
                    pair.plane.content.remove(&format!("api-{id}"));
                }
                Act::Publish => pair.publish(),
                Act::Step(count) => {
                    for _ in 0..count {
                        pair.step();
                    }
                }
                Act::Cut => pair.cut(),
                Act::Connect => pair.connect(),
                Act::Restart => pair.restart_edge(),
                Act::Forget => pair.plane.kept = 1,
            }
        }
        pair.publish();
        pair.connect();
        pair.settle();
        pair.assert_converged();
        prop_assert_eq!(&pair.alarms, &Vec::new());
    }

    /// No message of a node makes the edge panic, nor run anything but what it runs.
    #[test]
    fn random_messages_change_nothing(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
        use prost::Message as _;
        if let Ok(message) = NodeMessage::decode(bytes.as_slice()) {
            let mut pair = Pair::new(plane_with(2, 10));
            pair.plane.publish();
            pair.connect();
            pair.settle();
            let before = pair.edge.active();
            let effects = pair.edge.handle(edge::Input::Node(message), pair.now_ms);
            pair.edge_does(effects);
            prop_assert_eq!(pair.edge.active(), before);
        }
    }
}

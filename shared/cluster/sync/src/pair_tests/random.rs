//! Random sequences of changes and failures.

use proptest::prelude::*;
use tidegate_proto::sync::v1::NodeMessage;

use super::world::{Pair, Schedule, plane_with};
use crate::edge;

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
            pair.perform_edge_effects(effects);
            prop_assert_eq!(pair.edge.active(), before);
        }
    }
}

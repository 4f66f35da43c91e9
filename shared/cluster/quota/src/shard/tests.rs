//! Shards spread evenly and move only when they must.

use super::assignment::{SHARDS, Shard};
use crate::CounterHasher;

#[test]
fn counters_spread_over_all_shards() {
    let names = CounterHasher::default();
    let mut counts = vec![0_u32; usize::from(SHARDS)];
    for number in 0..400_000 {
        counts[Shard::of(names.counter_id(&format!("key-{number}"))).index()] += 1;
    }
    assert!(counts.iter().all(|count| (40..200).contains(count)));
}

#[test]
fn losing_a_node_moves_only_its_shards() {
    let nodes = [1, 2, 3, 4, 5];
    for shard in Shard::all() {
        let owner = shard.owner(&nodes).unwrap();
        assert_eq!(shard.owner(&[5, 3, 4, 1, 2]), Some(owner));
        let left: Vec<_> = nodes.into_iter().filter(|node| *node != 3).collect();
        if owner != 3 {
            assert_eq!(shard.owner(&left), Some(owner));
        }
    }
    for node in nodes {
        let owned = Shard::all().filter(|shard| shard.owner(&nodes) == Some(node));
        assert!((700..950).contains(&owned.count()));
    }
    assert_eq!(Shard(7).owner(&[]), None);
}

/// Edges and nodes of all versions must agree on both.
#[test]
fn ids_and_owners_are_stable() {
    let counter = CounterHasher::new(b"secret").counter_id("plan:subscription:rl");
    assert_eq!(counter.to_string(), "1db9fa3ac573325cb82d242a597aea77");
    let owners: Vec<_> = Shard::all()
        .take(12)
        .filter_map(|shard| shard.owner(&[1, 2, 3]))
        .collect();
    assert_eq!(owners, [3, 3, 1, 3, 2, 3, 2, 3, 2, 2, 2, 1]);
}

//! Networks that drop, delay, duplicate or partition.

use super::registry::Scenario;
use crate::{
    faults::{
        any, bad_links, bridge, cut_leader_inbound, delay_follower, depose_leader, heal,
        leader_or_any, one_way, ring, split, spread_over_regions, swizzle, wait,
    },
    trace::note,
};

/// A minority accepts no write, and history does not fork.
pub(super) const PARTITIONS: Scenario = Scenario {
    name: "partitions",
    description: "minorities cut off, rings of neighbours, halves that share one node",
    nodes: 5,
    run: |world| {
        Box::pin(async move {
            for _ in 0..2 {
                split(&world).await;
                ring(&world).await;
                bridge(&world).await;
            }
        })
    },
};

/// A deposed leader's decisions must not be written.
pub(super) const DEPOSED_LEADER: Scenario = Scenario {
    name: "deposed-leader",
    description: "a leader that is cut off decides on writes while others lead, and comes back",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..4 {
                depose_leader(&world).await;
                wait(&world, 200..1_500).await;
            }
        })
    },
};

/// One-way links must neither cause leader flapping nor keep a leader that cannot commit.
pub(super) const ONE_WAY: Scenario = Scenario {
    name: "one-way",
    description: "a node that cannot receive, or cannot send",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for inwards in [false, true, false, true] {
                one_way(&world, leader_or_any(&world), inwards).await;
                one_way(&world, any(&world), inwards).await;
            }
            cut_leader_inbound(&world).await;
        })
    },
};

/// Edges that reach only some nodes keep their configuration and get updates from those nodes.
pub(super) const REGION_CUT_OFF: Scenario = Scenario {
    name: "region-cut-off",
    description: "the leader cannot reach one region, others can",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..2 {
                let leader = leader_or_any(&world);
                world.fault(format_args!("no edge reaches node {leader}"));
                for edge in world.edges() {
                    world.network.cut_both(leader, edge.address);
                }
                wait(&world, 3_000..6_000).await;
                let position = world.leader().and_then(|node| node.views.newest());
                let position = position.map(|newest| newest.position.revision);
                note!(world, "published is {position:?}");
                heal(&world);
                wait(&world, 200..1_000).await;
            }
        })
    },
};

/// Up to half of all messages are lost; the rest are delayed, duplicated and reordered.
pub(super) const BAD_LINKS: Scenario = Scenario {
    name: "bad-links",
    description: "up to half of all messages lost, 75 ± 50 ms late, doubled, out of order",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                bad_links(&world).await;
                wait(&world, 200..1_000).await;
            }
        })
    },
};

/// A node on another continent keeps up, although its round trip exceeds the heartbeat interval.
pub(super) const FAR_AWAY: Scenario = Scenario {
    name: "far-away",
    description: "one node is 60 to 90 ms away from the others, in each direction",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            delay_follower(&world).await;
            heal(&world);
        })
    },
};

/// Geo-distributed voters keep their leader under the WAN timing.
pub(super) const REGIONS: Scenario = Scenario {
    name: "regions",
    description: "all nodes are 70 to 100 ms from each other, in each direction",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            spread_over_regions(&world).await;
            heal(&world);
        })
    },
};

/// FoundationDB's favourite.
pub(super) const SWIZZLE: Scenario = Scenario {
    name: "swizzle",
    description: "links stop one by one and come back in another order",
    nodes: 5,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                swizzle(&world).await;
            }
        })
    },
};

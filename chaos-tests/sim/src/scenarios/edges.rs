//! Edges that reconnect, are slow, are ahead of their node, or receive bad data.

use super::registry::Scenario;
use crate::{
    client::{deploy, remove},
    faults::{any, crash, heal, wait},
    world::{Crash, World},
};

/// An edge gets every change it missed, deletions too, whether or not a node still has its version.
pub(super) const RESUMING: Scenario = Scenario {
    name: "resuming-edges",
    description: "edges that were away for a few changes or for more than nodes remember",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for changes in [5, 90, 20] {
                separate_edges(&world);
                change(&world, changes).await;
                // A restarted node has only one published version.
                if world.rng.permille(500) {
                    crash(&world, &world.machines(), Crash::Kill).await;
                }
                for edge in world.edges() {
                    if world.rng.permille(500) {
                        world.fault(format_args!("edge {} restarts", edge.address));
                        world.restart_edge(edge.address);
                    }
                }
                heal(&world);
                wait(&world, 500..3_000).await;
            }
        })
    },
};

fn separate_edges(world: &World) {
    world.fault(format_args!("no edge reaches any node"));
    for edge in world.edges() {
        for node in world.machines() {
            world.network.cut_both(edge.address, node);
        }
    }
}

async fn change(world: &World, changes: usize) {
    for _ in 0..changes {
        let Some(node) = world.rng.pick(&world.nodes()).cloned() else {
            continue;
        };
        if world.rng.permille(150) {
            remove(world, &node).await;
        } else {
            deploy(world, &node).await;
        }
    }
}

/// A slow stream loses nothing: the edge skips versions and reaches the newest.
pub(super) const SLOW: Scenario = Scenario {
    name: "slow-edges",
    description: "messages to edges take up to two seconds while everything changes",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            world.fault(format_args!("slow links to all edges"));
            for edge in world.edges() {
                for node in world.machines() {
                    world.network.slow(node, edge.address, 200..2_000);
                }
            }
            change(&world, 60).await;
            wait(&world, 1_000..4_000).await;
            heal(&world);
        })
    },
};

/// An edge that is ahead of its new node is never served an older version.
pub(super) const AHEAD: Scenario = Scenario {
    name: "edges-ahead",
    description: "edges move to a node that has not applied what they run",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..2 {
                let behind = any(&world);
                world.fault(format_args!(
                    "all edges move to node {behind}, which receives no new entries"
                ));
                for other in world.machines() {
                    if other != behind {
                        world.network.cut(other, behind);
                    }
                }
                change(&world, 8).await;
                for edge in world.edges() {
                    for node in world.machines() {
                        if node != behind {
                            world.network.cut_both(edge.address, node);
                        }
                    }
                    world.restart_edge(edge.address);
                }
                wait(&world, 1_000..4_000).await;
                heal(&world);
                wait(&world, 200..1_500).await;
            }
        })
    },
};

/// Bad data is never activated, and correct data gets through once a node sends it.
pub(super) const LYING_NODES: Scenario = Scenario {
    name: "lying-nodes",
    description: "stale, corrupt, mixed, truncated and flooded responses from a node or a relay",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                let liar = any(&world);
                world.fault(format_args!("node {liar} lies to edges"));
                world.byzantine.set(liar, true);
                change(&world, 15).await;
                wait(&world, 1_000..3_000).await;
                world.byzantine.set(liar, false);
            }
        })
    },
};

/// Relayed edges get every update whatever happens to the relay, and trust none of its bad data.
pub(super) const RELAYED: Scenario = Scenario {
    name: "relayed-edges",
    description: "edges follow through another edge, which restarts, is cut off and lies",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            let edges = world.edges();
            let Some(relay) = edges.first().map(|edge| edge.address) else {
                return;
            };
            world.follow_through(relay);
            for edge in &edges {
                world.restart_edge(edge.address);
            }
            change(&world, 10).await;
            world.fault(format_args!("the relay restarts"));
            world.restart_edge(relay);
            change(&world, 10).await;
            world.fault(format_args!("the relay reaches no node"));
            for node in world.machines() {
                world.network.cut_both(relay, node);
            }
            change(&world, 10).await;
            wait(&world, 500..3_000).await;
            heal(&world);
            world.fault(format_args!("the relay lies"));
            world.byzantine.set(relay, true);
            change(&world, 20).await;
            wait(&world, 1_000..3_000).await;
            world.byzantine.set(relay, false);
        })
    },
};

//! Edges that were away, are slow, come from elsewhere or are lied to.

use super::registry::Scenario;
use crate::{
    client::{deploy, remove},
    faults::{any, crash, heal, wait},
    world::{Crash, World},
};

/// An edge gets every change it missed, deletions too, whether or not a node still has its version.
pub(super) const RESUMING: Scenario = Scenario {
    name: "resuming-edges",
    about: "edges that were away for a few changes or for more than nodes remember",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for changes in [5, 90, 20] {
                separate_edges(&world);
                change(&world, changes).await;
                // A node that starts again remembers one published version only.
                if world.dice.permille(500) {
                    crash(&world, &world.machines(), Crash::Kill).await;
                }
                for edge in world.edges() {
                    if world.dice.permille(500) {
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
        let Some(node) = world.dice.pick(&world.nodes()).cloned() else {
            continue;
        };
        if world.dice.permille(150) {
            remove(world, &node).await;
        } else {
            deploy(world, &node).await;
        }
    }
}

/// A stream that starves loses nothing: the edge skips versions and ends with the newest.
pub(super) const SLOW: Scenario = Scenario {
    name: "slow-edges",
    about: "messages to edges take up to two seconds while everything changes",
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

/// An edge that comes from a node that is further is never served something older.
pub(super) const AHEAD: Scenario = Scenario {
    name: "edges-ahead",
    about: "edges move to a node that has not applied what they run",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..2 {
                let behind = any(&world);
                world.fault(format_args!(
                    "all edges move to node {behind}, which hears nothing new"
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

/// No lie becomes active, and the truth gets through once somebody tells it.
pub(super) const LYING_NODES: Scenario = Scenario {
    name: "lying-nodes",
    about: "old, damaged, mixed, cut and endless answers from a node or a relay before it",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..3 {
                let liar = any(&world);
                world.fault(format_args!("node {liar} lies to edges"));
                world.liars.set(liar, true);
                change(&world, 15).await;
                wait(&world, 1_000..3_000).await;
                world.liars.set(liar, false);
            }
        })
    },
};

/// Edges that follow through another one get everything, whatever becomes of that one, and believe none of its lies.
pub(super) const RELAYED: Scenario = Scenario {
    name: "relayed-edges",
    about: "edges follow through another edge, which restarts, is cut off and lies",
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
            world.liars.set(relay, true);
            change(&world, 20).await;
            wait(&world, 1_000..3_000).await;
            world.liars.set(relay, false);
        })
    },
};

//! Every fault that nodes and links can have, several at a time.

use futures::future::join;

use super::registry::Scenario;
use crate::{
    faults::{
        any, bad_links, bridge, broken_disk, crash, divide, freeze, leader_or_any,
        nearly_full_disk, one_way, ring, split, swizzle, wait,
    },
    world::{Crash, World},
};

/// Two concurrent sequences of three or more faults each.
pub(super) const EVERYTHING: Scenario = Scenario {
    name: "everything",
    description: "two rows of random faults at the same time",
    nodes: 5,
    run: |world| {
        Box::pin(async move {
            join(fault_sequence(&world), fault_sequence(&world)).await;
        })
    },
};

async fn fault_sequence(world: &World) {
    for _ in 0..3 {
        wait(world, 100..800).await;
        random_fault(world).await;
    }
}

async fn random_fault(world: &World) {
    match world.rng.range(0..15) {
        0 => crash(world, &[leader_or_any(world)], Crash::Kill).await,
        1 => crash(world, &[leader_or_any(world)], Crash::PowerCut).await,
        2 => {
            let (some, _) = divide(world, world.rng.index(6));
            crash(world, &some, Crash::PowerCut).await;
        }
        3 => freeze(world, leader_or_any(world), 300..4_000).await,
        4 => freeze(world, any(world), 300..4_000).await,
        5 => split(world).await,
        6 => ring(world).await,
        7 => bridge(world).await,
        8 => one_way(world, leader_or_any(world), false).await,
        9 => one_way(world, any(world), true).await,
        10 => bad_links(world).await,
        11 => swizzle(world).await,
        12 => broken_disk(world, any(world)).await,
        13 => nearly_full_disk(world, leader_or_any(world)).await,
        _ => {
            let edges = world.edges();
            if let Some(edge) = world.rng.pick(&edges) {
                world.fault(format_args!("edge {} restarts", edge.address));
                world.restart_edge(edge.address);
            }
        }
    }
}

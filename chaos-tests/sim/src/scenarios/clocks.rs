//! Clock faults.

use super::registry::Scenario;
use crate::faults::wait;

/// Ordering depends on revisions, never on wall-clock time.
pub(super) const JUMPING: Scenario = Scenario {
    name: "jumping-clocks",
    description: "the time of day jumps by up to an hour, back and forth; nodes' clocks run up to 5 % off",
    nodes: 3,
    run: |world| {
        Box::pin(async move {
            for _ in 0..8 {
                let off = i64::try_from(world.rng.range(0..7_200_000)).unwrap_or_default();
                let off = off - 3_600_000;
                world.fault(format_args!("clocks are {off} ms off"));
                world.set_clock_offset(off);
                wait(&world, 200..1_500).await;
            }
        })
    },
};

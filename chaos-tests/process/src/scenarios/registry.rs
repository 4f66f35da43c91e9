//! The list of scenarios, and lookup by name.

use super::{clocks, crashes, damage, disks, edges, links, members, quotas, recovery};
use crate::{cluster::Shape, world::World};

/// Something that happens to a cluster under load.
#[derive(Debug)]
pub struct Scenario {
    /// As in `make chaos SCENARIO=…`.
    pub name: &'static str,
    /// One line for people.
    pub about: &'static str,
    /// What it begins with.
    pub shape: Shape,
    /// Part of every test run.
    pub is_short: bool,
    /// The faults, one after the other. Whatever is broken at the end is mended by the run.
    pub run: fn(&mut World) -> anyhow::Result<()>,
}

/// All scenarios.
pub const SCENARIOS: &[Scenario] = &[
    crashes::KILLED,
    crashes::POWER_CUT,
    crashes::PAUSED_LEADER,
    crashes::LEADERS_KILLED,
    crashes::OUT_OF_MEMORY,
    links::PARTITIONS,
    links::ONE_WAY,
    links::REGION_CUT_OFF,
    links::LONE_NODE,
    links::BAD_LINKS,
    clocks::JUMPING_CLOCKS,
    disks::FAILED_FSYNC,
    disks::STALLED_DISK,
    disks::FULL_DISK,
    damage::FLIPPED_BITS,
    damage::EDITED_RECORD,
    members::WIPED_VOTER,
    members::MEMBERS_CHANGE,
    members::SHRUNK,
    members::UPGRADED,
    recovery::SURVIVOR,
    recovery::RESTORED,
    edges::KILLED_EDGES,
    edges::NO_CONTROL_PLANE,
    edges::REPLAYED_TOKENS,
    edges::REFUSED_OBJECT,
    quotas::SHARED_LIMITS,
];

/// Runs that must be found wrong: they show that the others would be, too.
pub const DEFECTS: &[Scenario] = &[recovery::FORGOTTEN];

/// The scenario with this name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static Scenario> {
    let mut all = SCENARIOS.iter().chain(DEFECTS);
    all.find(|scenario| scenario.name == name)
}

//! What is simulated: one entry per scenario, with what must hold besides the rules of every run.
//!
//! Every run demands: acknowledged writes are there in the end, one result per idempotency key, revisions
//! that follow real time, linearizable registers, decisions that know of what was acknowledged, equal
//! states at equal positions, edges that only go forward and run what the log says, beats that tell the
//! truth, no panic, and a cluster that is whole and serves again once the faults end.

mod clocks;
mod crashes;
mod edges;
mod links;
mod mixed;
mod registry;
mod snapshots;
mod trust;

pub use self::registry::{SCENARIOS, Scenario, by_name};

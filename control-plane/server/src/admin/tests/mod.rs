//! The rules between teams on a state in memory, from manifests to committed writes.

mod certificates;
mod cluster;
mod indexes;
mod notifier_limits;
mod property;
mod rules;
mod shared_steps;
mod state;

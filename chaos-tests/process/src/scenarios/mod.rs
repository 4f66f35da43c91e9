//! What happens to the real programs. Each scenario says what it is about; what every run demands stands in
//! [`work`](crate::work): nothing acknowledged is lost, registers are linearizable, edges never go back, and no request
//! fails.

mod clocks;
mod crashes;
mod damage;
mod disks;
mod edges;
mod links;
mod members;
mod quotas;
mod recovery;
mod registry;

pub use registry::{DEFECTS, SCENARIOS, Scenario, by_name};

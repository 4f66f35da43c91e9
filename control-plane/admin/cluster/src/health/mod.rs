//! The health of APIs.
//!
//! While health is being read, a node's [`HealthMonitor`] queries all edges every few seconds, and sums their reports in pools of
//! equal edges. The pure function `rules::judge` joins one API with those pools. Nothing is stored and no node has a special role,
//! so all nodes agree. A call judges only the APIs of its page, and takes its counts from the last round.

mod certificates;
mod collect;
mod index;
mod kafka_clusters;
mod monitor;
mod pool;
mod reason;
mod round;
mod rules;
mod service;
#[cfg(test)]
mod tests;
mod webhooks;

pub use self::{monitor::HealthMonitor, service::ApiHealthService};

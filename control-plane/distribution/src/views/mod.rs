//! Signed views: what each set of tags is entitled to, as trees that follow the applied log.
//!
//! Every node builds the same trees and compares each published root with its own; only the leader
//! signs and publishes. Streams read only published versions, never an unsigned tree.

mod backfill;
mod coalesce;
pub mod deltas;
mod deployment_spans;
mod follow;
pub mod live_object;
mod publisher;
mod store;
pub mod trees;

pub(crate) use self::store::LatestView;
pub use self::store::Views;

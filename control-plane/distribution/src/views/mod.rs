//! Signed views: what each set of tags is entitled to, as trees that follow the applied log.
//!
//! Every node grows the same trees and compares each published root with its own; only the leader
//! signs and publishes. Streams read published versions from here and never an unsigned tree.

mod coalesce;
pub mod deltas;
mod follow;
pub mod forest;
mod growth;
mod publisher;
mod store;

pub(crate) use self::store::Newest;
pub use self::store::Views;

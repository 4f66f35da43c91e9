//! Distributes the replicated state to edges.
//!
//! - [`views`] builds one Merkle tree per set of tags from the applied log; the leader signs and publishes them.
//! - [`sync`] serves the stream on which each edge receives its view.
//! - [`edges`] is the registry of connected edges, on this node and its peers.
//! - [`rollouts`] decides how a deployment advances through its waves.
//! - [`dynamic_values`] fetches dynamic dictionaries and properties, which reach edges through the log.
//!
//! Definitions arrive here validated and deployed. The crate knows nothing of drafts, the admin API or quotas.
//!
//! # Design
//!
//! - Every node holds each view's tree in memory, as a persistent structure shared between versions, so a difference costs
//!   only what changed. An edge whose version the node no longer has walks the tree instead (`DiffWalk`).
//! - Publishing is a log entry, so every node serves the same bytes and compares the signed root with its own tree.
//! - Groups, dictionaries and organisation flows are separate objects in every view of an environment. An edge recompiles
//!   an API only for a group that it runs, and keeps definitions as text until it compiles them.
//! - An edge that rejects a deployment reports the one that it keeps. Its node adds that version to the views as an object
//!   of the kind `<kind>-fallback`, which new edges compile instead of the rejected one.
//! - The leader fetches dynamic values and writes them to the log, so providers are called once, edges agree, and values
//!   survive restarts. A failed fetch changes only the reported error.

pub mod dynamic_values;
pub mod edges;
mod elapsed_timer;
pub mod rollouts;
pub mod sync;
pub mod views;

//! APIs and what they are deployed with: drafts, plans, deployments, shared policy groups, dictionaries, environments and rollouts,
//! and the rules between the teams that own them.
//!
//! **A rollout.** [`deployments`] marks a deployment as a candidate, so the state machine adds it to the views beside the live
//! object. Each second the leader in [`rollouts`] lists the edges and queries their counts, and the `Controller` of the
//! distribution crate decides. One transaction stores the rollout, and publishes its waves or ends it. Each edge substitutes the
//! candidate if a wave includes it. There is one view for both versions, so revisions, relays, caches and revocations work as
//! without rollouts.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod api_files;
pub mod apis;
pub mod assets;
pub mod categories;
pub mod client_address;
pub mod conversations;
pub mod data_migration;
pub mod deployments;
pub mod environments;
pub mod impact;
pub mod isolation;
pub mod listed_edges;
pub mod policy_catalogue;
pub mod review_state;
pub mod rollouts;

pub use tidegate_control_admin_core::claims;

//! Applications, their subscriptions and keys, and webhooks.
//!
//! **A webhook.** [`subscriptions`] seals its configuration. On the leader, [`webhooks`] polls the edges and writes the lease into
//! the subscription, so it reaches its holder in a signed view. A failure stays on the edge until a poll has fetched it and the
//! view shows it. Nodes reach no broker: they have an edge read the ends of topics, and delete queues after a close.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod applications;
mod brokers;
pub mod subscriptions;
pub mod webhooks;

//! Reviews, scores, restricted tags and the audit log. Each is a write rule, so no method can bypass it.
//!
//! **A score** is derived data and never in the log. The node's `Scorer` caches results under a digest of the draft, its pages and
//! the rulesets. The gate in [`scores`] only looks scores up while a write is prepared. For a missing one it defers the write, and
//! the store scores outside its read threads and prepares again.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod audit;
#[cfg(test)]
mod marked_secrets_tests;
pub mod restricted_tags;
pub mod reviews;
pub mod scores;

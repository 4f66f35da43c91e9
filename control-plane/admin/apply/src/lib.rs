//! Applies, compares, prunes, exports and promotes files, for every registered kind.
//!
//! A request is one atomic write. It evaluates global plain kinds, then assets, then APIs and applications, then subscriptions,
//! then the other plain kinds, each on the state that the earlier steps leave. Those are pruned last, in reverse order. `User`,
//! `Members` and `Media` manifests are validated like plain kinds, but have steps of their own. The pages and media inside an API
//! document are stored just before the plain kinds; if one is rejected, the request is prepared again with that entry left in the
//! draft.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod apply;
pub mod domains;
mod export;
pub(crate) mod promotion;
pub mod service;

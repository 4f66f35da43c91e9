//! What every service of the operator API shares: the store, the context of a call, errors, paging, etags, the registry of
//! kinds and the stages of [`write_rules`]. It knows no feature: the server gives the [`Store`] its kinds and its rules.
//!
//! **A call.** `AuthLayer` identifies the token and finds the method's rule, and [`Call`] adds what the request names. The store
//! checks the rule on the state that it reads, and lists filter by the caller's `Principal`.
//!
//! **A read** runs on a consistent snapshot after a read-index round. **A write** is prepared from the leader's applied state,
//! passes the write rules, and is proposed with the revisions that it read. If one of them has changed, it is prepared again.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod api_index;
pub mod api_key;
pub mod asset_kinds;
pub mod audit_actions;
pub mod audit_log;
pub mod audit_settings;
pub mod authorization;
pub mod await_propagation;
pub mod call;
pub mod claims;
pub mod client_network;
pub mod definition;
mod deployment_spans;
pub mod diff;
pub mod document_text;
pub mod dry_run;
pub mod entitlement;
pub mod environment_settings;
pub mod error;
pub mod etag;
mod fields;
pub mod impact;
pub mod leader_task;
pub mod lookup;
pub mod managers;
pub mod masks;
pub mod mint;
pub mod paging;
pub mod portal_settings;
pub mod private_keys;
pub mod registry;
pub mod render;
pub mod resource;
pub mod resource_calls;
pub mod sealed_values;
pub mod search_text;
mod store;
mod summary;
pub mod testing;
mod threads;
pub mod traffic;
pub mod unlisted_edges;
pub mod watch;
pub mod write;
mod write_call;
mod write_queue;
pub mod write_rules;

pub use self::{
    call::Call,
    error::AdminError,
    fields::{ENVIRONMENT_DEFAULT, bounded, bounded_name, environment},
    leader_task::LeaderTask,
    store::Store,
    summary::{DraftSummary, Lifecycle, PlanSummary},
    write::{Committed, PreparedWrite},
    write_call::WriteCall,
    write_rules::{AuthorizeRule, ChangeRule, CheckRule, PendingWrite, RecordRule},
};

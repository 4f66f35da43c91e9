//! Sync client: connects to the control plane, drives the `tidegate-sync` session, and stores,
//! compiles and activates views.
//!
//! Losing every node does not affect traffic: the active configuration stays.

mod client;
mod connect;
mod local;
mod sources;

pub(crate) use self::{client::SyncClient, local::Local, sources::Sources};

//! Follows the control plane: connects, lets `tidegate-sync` decide, stores, compiles and swaps.
//!
//! Losing every node changes nothing for traffic: the active configuration stays.

mod client;
mod connect;
mod local;
mod sources;

pub(crate) use self::{client::SyncClient, local::Local, sources::Sources};

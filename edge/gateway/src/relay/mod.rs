//! Relay: an edge that forwards verified views, so that many edges cost the control plane one
//! stream.
//!
//! A relay has no signing key, and edges verify what it sends as they do with a node. The relay's
//! upstream node authorises the relayed edges and receives their reports.

mod analytics;
mod incoming;
mod server;
mod stream;
mod uplink;

pub(crate) use self::{
    server::{Relay, bind},
    uplink::Reports,
};

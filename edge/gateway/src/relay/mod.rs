//! A relay: an edge that hands on what it has verified, so that many edges cost the control plane one stream.
//!
//! It has no key to sign with, and edges verify what it sends as they verify a node's. The node that the relay follows
//! decides who may follow through it, and hears what those edges report.

mod incoming;
mod server;
mod stream;
mod uplink;

pub(crate) use self::{
    server::{Relay, bind},
    uplink::Reports,
};

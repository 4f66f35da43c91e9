//! The simulated network, with loss, delay, duplication and partitions.
//!
//! Directions are separate, so a link may be cut one way only.

mod links;
mod rpc;
mod stream;

pub use self::{
    links::{Address, Conditions, Delivery, EDGES, Network},
    rpc::{Endpoints, NodeNetwork, raft_address},
    stream::{Duplex, pipe},
};

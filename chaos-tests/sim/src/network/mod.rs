//! The network between simulated processes: what is lost, late, twice or cut.
//!
//! Directions are separate, so a link may be cut one way only.

mod links;
mod rpc;
mod stream;

pub use self::{
    links::{Address, Conditions, EDGES, Fate, Network},
    rpc::{Endpoints, Wire, raft_address},
    stream::{Duplex, pipe},
};

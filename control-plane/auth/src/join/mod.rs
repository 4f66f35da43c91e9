//! How edges and nodes get in: a token lets a newcomer join once, and from then on its own key proves who it is.
//!
//! Every node answers: what a token has let in is decided by the log, and all nodes can use the authority's key.

mod endpoint;
mod error;
mod renewal;

pub use self::{
    endpoint::{JoinEndpoint, Renewal},
    error::JoinError,
    renewal::{GRACE_LIVES, Refused},
};

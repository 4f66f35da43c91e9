//! Debug requests: runs one request through an undeployed draft on one edge.
//!
//! Edges run only signed content, so the draft is sent in a request that is signed like a view. It
//! is valid for that edge only, and for one run, which the edge opens with a challenge.

mod draft;
mod request;
mod secrets;
mod service;

pub use self::service::DebugService;

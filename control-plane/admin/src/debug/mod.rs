//! Trying drafts: one request through an API that is not deployed, on one edge.
//!
//! What an edge runs must be signed, so the draft travels in an order: signed like a view, for that edge alone, and for
//! one run that the edge itself has opened with a challenge.

mod request;
mod service;

pub(crate) use self::service::DebugService;

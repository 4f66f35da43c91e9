//! Simulated edges. Each joins and follows its node on a stream of its own over mutual TLS, as a real one does.
//!
//! They share the machine with the node that is measured, so they have to be cheap: each is one task, and does not verify,
//! compile or store what it gets.

mod edge;
mod edges;
mod link;

pub(crate) use edges::{Fleet, edge_channel};

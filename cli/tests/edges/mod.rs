//! Deployments on their way to edges, and what operators see of edges.

mod client_address;
mod endpoints;
mod fallback;
mod fixtures;
mod states;
mod waiting;

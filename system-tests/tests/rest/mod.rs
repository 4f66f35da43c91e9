//! End-to-end tests of the REST API with curl. Effects are verified through gRPC and on an edge.

mod applications_v1;
pub(crate) mod client;
mod console;
mod operations;
mod parameters;
mod sessions;
mod shared_groups;
mod teams;

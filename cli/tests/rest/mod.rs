//! End-to-end tests of the REST API with curl. Effects are verified through gRPC and on an edge.

mod client;
mod operations;
mod parameters;

//! The REST API as its clients use it: with curl, against a whole system. What it does shows through gRPC and on an edge.

mod client;
mod operations;
mod parameters;

//! The HTTP server and client, tested with real sockets and raw bytes.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod dynamic_ports;
mod rig;
mod server;
mod upstream;

//! Fixtures of the HTTP data plane that its tests, benchmarks and fuzz targets share. No program depends on this crate.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

pub mod definition;
pub mod whole_chain;

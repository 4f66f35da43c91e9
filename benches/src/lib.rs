//! Code shared by the benchmark program and the `phases` benchmark.

pub mod section;

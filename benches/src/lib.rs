//! What the benchmark program and the `phases` benchmark share.

pub mod section;

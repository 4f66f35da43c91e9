//! Measures the control plane: beside etcd, with many edges, with much to hold, and without its leader.

mod cluster;
mod commits;
mod definition;
mod edges;
mod etcd;
mod failover;
mod filling;
mod fleet;
mod holdings;
mod load;
mod phase;
mod run;

pub(crate) use run::{Extent, Part, run};

//! Control plane benchmarks: against etcd, with many edges, with a large data set, and leader
//! failover.

mod access;
mod analytics;
mod capacity;
mod certificates;
mod churn;
mod cluster;
mod commits;
mod cores;
mod definition;
mod deployments;
mod edges;
mod etcd;
mod failover;
mod fleet;
mod load;
mod phase;
mod populate;
mod quota;
mod run;
mod scale;

pub(crate) use run::{Part, Scale, run};

//! The chart in a test cluster, where its pods run. Each test has its own cluster.

mod failures;
pub(crate) mod fixture;
mod installation;
pub(crate) mod traffic;
mod upgrade;

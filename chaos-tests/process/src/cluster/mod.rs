//! A control plane and its edges, each on a host of its own, as an operator would run them.

mod edges;
mod nodes;
mod operator;
mod start;
mod topology;

pub use edges::Edge;
pub use start::Cluster;
pub(crate) use start::last_lines;
pub use topology::{Shape, USUAL};

//! The `kafka` endpoint.

mod connector;
mod reader;

pub(super) use connector::{Cluster, TOPICS};

//! The edge service: cluster-wide view of edges, and usage of sharding tags.

mod render;
mod service;

pub(super) use self::render::{is_revoked, state_of};
pub(crate) use self::service::EdgeService;

//! The edge service: cluster-wide view of edges, and usage of sharding tags.

mod render;
mod secrets;
mod service;

pub(crate) use self::service::EdgeService;
pub(super) use self::{
    render::{is_revoked, state_of},
    secrets::secret_report,
};

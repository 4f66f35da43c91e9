//! Edge gateways as the whole cluster sees them, and where sharding tags are used.

mod render;
mod service;

pub(super) use self::render::{is_revoked, state_of};
pub(crate) use self::service::EdgeService;

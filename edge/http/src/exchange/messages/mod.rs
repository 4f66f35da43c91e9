//! Phase 8 of a message API: passes the request to its entrypoint, in place of calling an endpoint.

mod call;
mod watch;

pub(super) use call::{MessageTransfer, call};

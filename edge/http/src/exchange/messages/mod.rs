//! The protocol of message APIs: passes a request to its entrypoint, in place of calling an endpoint.

mod hooks;
mod subscriber;
mod watch;

pub(super) use hooks::{Messages, message_flows};

//! Sends the analytics of this edge to a control-plane node.

mod sender;
mod thread;

pub(crate) use self::thread::{Analytics, AnalyticsThread};

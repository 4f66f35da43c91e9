//! The `mqtt5` endpoint. Each subscriber has a connection, and the publishers of a worker share one.

mod connector;
mod session;
mod subscriber;

pub(super) use connector::{Mqtt, TOPICS};

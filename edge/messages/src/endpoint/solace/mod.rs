//! The `solace` endpoint, over AMQP 1.0: Solace's own protocol needs a proprietary library. Each subscriber has a
//! connection, and the publishers of a worker share one.

mod connector;
mod convert;
mod receiver;

pub(super) use connector::{Solace, TOPICS};

//! An idempotent producer: one task per topic sends what has queued up while its last requests were in flight.

mod partitioner;
mod queue;
mod sender;

pub(crate) use queue::Producers;

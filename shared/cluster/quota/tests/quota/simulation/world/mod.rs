//! Edges, owners, the replicated state and the network between them, in one thread and one order of events.

mod edges;
mod event;
mod owners;
mod plan;
mod scheduler;

pub(crate) use plan::{Plan, Rule};
pub(crate) use scheduler::World;

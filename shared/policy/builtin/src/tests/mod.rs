//! Tests that cover all policies.

mod definitions;
mod kafka_conditions;
mod large_bodies;
mod messages;
mod shared_bodies;
mod shedding;

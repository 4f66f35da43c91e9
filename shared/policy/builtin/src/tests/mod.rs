//! Tests that cover all policies.

mod definitions;
mod large_bodies;
mod messages;
mod shared_bodies;
mod shedding;

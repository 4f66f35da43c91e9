//! Tests that cover all policies.

mod body_guards;
mod caller_values;
mod definitions;
mod environments;
mod guard_conditions;
mod kafka_conditions;
mod kafka_records;
mod large_bodies;
mod messages;
mod shared_bodies;
mod shedding;
mod strict_conditions;
mod unusual_inputs;

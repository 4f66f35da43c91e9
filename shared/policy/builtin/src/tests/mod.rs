//! Tests that cover all policies.

mod definitions;
mod long_bodies;

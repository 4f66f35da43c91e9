//! Which node owns which counters.
//!
//! Counters spread over 4,096 shards by their name, shards over nodes by rendezvous hashing: each node draws a number
//! for a shard, the highest owns it. When a node joins or leaves, only the shards move that it gains or had.

mod assignment;
#[cfg(test)]
mod tests;

pub use assignment::{SHARDS, Shard};

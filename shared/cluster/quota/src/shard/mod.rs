//! Maps counters to owner nodes.
//!
//! Counters are spread over 4,096 shards by ID, and shards over nodes by rendezvous hashing: the
//! node with the highest score owns a shard. When a node joins or leaves, only its own shards move.

mod assignment;
#[cfg(test)]
mod tests;

pub use assignment::{SHARDS, Shard};

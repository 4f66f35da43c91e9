//! A disk in memory that loses power, fills up and fails on request: for simulations and quick tests.
//!
//! It holds the bytes of one node below the same rules as the real databases. What an fsync covered
//! survives; of what came after, any prefix may.

mod disk;
mod files;
mod log;
mod tables;
#[cfg(test)]
mod tests;

pub use disk::{MemoryDisk, Survivors};

//! An in-memory disk with injectable power cuts, write errors and free space, for simulations and
//! fast tests.
//!
//! It sits below the same logic as the real databases. Synced writes survive a power cut; of later
//! writes, any prefix may.

mod disk;
mod files;
mod log;
mod tables;
#[cfg(test)]
mod tests;

pub use disk::{MemoryDisk, Survivors};

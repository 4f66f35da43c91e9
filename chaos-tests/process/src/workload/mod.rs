//! The client workload during faults, and its invariants.
//!
//! - `registers`: reads, writes and swaps are linearizable.
//! - `durability`: acknowledged writes persist and apply exactly once.
//! - `deployments` and `traffic`: requests never fail because of the control plane, and edges never
//!   roll back.

mod deployments;
mod durability;
mod registers;
mod runner;
mod shared;
mod traffic;

pub use self::traffic::Target;
pub use runner::{Totals, Workload};

//! What clients do while faults happen, and what must be true of it afterwards.
//!
//! - `registers`: reads, writes and swaps are linearizable.
//! - `kept`: what was acknowledged is there for ever, and once.
//! - `deployments` and `traffic`: requests never fail because of the control plane, edges never go back.

mod deployments;
mod kept;
mod registers;
mod shared;
mod traffic;
mod workload;

pub use self::traffic::Target;
pub use workload::{Sum, Work};

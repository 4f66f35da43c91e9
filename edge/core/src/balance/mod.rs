//! Load balancing: which endpoint of a group is next.
//!
//! A balancer's position belongs to the whole edge, so all workers share it through one atomic; a
//! list of one endpoint needs none. A new endpoint list is a new balancer that starts over.

mod balancer;
mod cycle;
#[cfg(test)]
mod tests;

pub use self::balancer::{Algorithm, Balancer};

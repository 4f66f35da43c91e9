//! The replicated tables of one node.
//!
//! The tables live in a numbered directory below `<data>/state`, one column family per table and
//! one for what Raft needs (applied position, membership). Installing a Raft snapshot makes the
//! next number; clones of [`StateDb`] see it at once, while a [`StateView`] taken before keeps
//! reading the old one, which is deleted when the last such view is gone.

mod database;
pub(crate) mod families;
mod generation;
mod pinned;
mod read;
mod refill;
mod replace;
mod rocks;
pub(crate) mod tables;
#[cfg(test)]
mod tests;
mod view;

pub use self::{refill::Refill, view::StateView};
pub use database::{Commit, StateDb};

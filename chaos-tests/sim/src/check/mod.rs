//! Invariant checkers.

pub mod history;
pub mod model;
pub mod replies;

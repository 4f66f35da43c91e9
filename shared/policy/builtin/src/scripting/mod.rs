//! Policies that run a script.

pub mod groovy;
pub mod javascript;

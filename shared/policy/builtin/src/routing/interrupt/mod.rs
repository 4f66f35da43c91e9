//! `policy-interrupt`: fails the exchange with a custom error key.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{InterruptConfig, InterruptScope, InterruptVariableConfig};
pub use policy::Interrupt;

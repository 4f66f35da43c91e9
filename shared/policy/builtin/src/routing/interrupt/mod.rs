//! `policy-interrupt`: ends the exchange with an error of its own key.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{InterruptConfig, InterruptScope, InterruptVariableConfig};
pub use policy::Interrupt;

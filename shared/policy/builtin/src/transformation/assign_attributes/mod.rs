//! `policy-assign-attributes`: sets attributes of the exchange.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{AssignAttributesConfig, AttributeConfig};
pub use policy::AssignAttributes;

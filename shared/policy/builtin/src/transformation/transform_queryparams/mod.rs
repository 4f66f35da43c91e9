//! `transform-queryparams`: clears, sets and removes query parameters, in this order.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{QueryParameterConfig, TransformQueryparamsConfig};
pub use policy::TransformQueryparams;
pub(crate) use policy::{parameter_name, parameter_value};

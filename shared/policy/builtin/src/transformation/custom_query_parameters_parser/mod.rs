//! `custom-query-parameters-parser`: `;` separates no parameters.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CustomQueryParametersParserConfig;
pub use policy::CustomQueryParametersParser;

//! `custom-query-parameters-parser`: stops `;` from separating query parameters.

mod config;
mod policy;
#[cfg(test)]
mod tests;

pub use config::CustomQueryParametersParserConfig;
pub use policy::CustomQueryParametersParser;

//! `policy-data-logging-masking`: hides parts of logged headers and bodies; what is sent stays.

mod config;
mod mask;
mod path;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{BodyRuleConfig, DataLoggingMaskingConfig, HeaderRuleConfig, MaskedKind};
pub use policy::DataLoggingMasking;

//! `policy-data-logging-masking`: masks parts of logged headers and bodies. The traffic itself is
//! unchanged.

mod config;
mod mask;
mod path;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{BodyRuleConfig, DataLoggingMaskingConfig, HeaderRuleConfig, MaskedKind};
pub use policy::DataLoggingMasking;

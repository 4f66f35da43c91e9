//! `policy-request-validation`: rejects requests whose values break rules.

mod config;
mod constraint;
mod input;
mod policy;
#[cfg(test)]
mod tests;

pub use config::{
    ConstraintConfig, ConstraintKind, RequestValidationConfig, RequestValidationScope,
    ValidationRuleConfig,
};
pub use policy::RequestValidation;

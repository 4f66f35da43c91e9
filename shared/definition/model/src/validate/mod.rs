//! The rules between the parts of a definition, one file per group of rules. All violations are reported, never
//! only the first.
//!
//! Not here: policy configuration (each policy checks its own) and the syntax of expressions.

mod analytics;
mod api;
mod claims;
mod endpoints;
mod flows;
mod identity;
mod listeners;
mod messages;
mod operator_templates;
mod plans;
mod security_settings;
mod services;
#[cfg(test)]
mod tests;

pub(crate) use api::unserved;
pub use api::{Checked, check_api, deployable, validate_api};
pub use claims::{ListenerClaim, listener_claims};
pub use operator_templates::{find_strings, is_template, is_within, operator_templates};
pub use security_settings::unknown_security_setting;

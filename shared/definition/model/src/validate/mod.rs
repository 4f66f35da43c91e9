//! Cross-field validation of a definition. All violations are reported, not just the first.
//!
//! Policy configuration (checked by each policy) and expression syntax are validated elsewhere.

mod analytics;
mod api;
mod balancing;
mod claims;
mod consent;
mod endpoints;
mod flows;
mod identity;
mod listeners;
mod llm;
mod messages;
mod operator_templates;
mod plans;
mod security_settings;
mod services;
#[cfg(test)]
mod tests;

pub use analytics::has_invalid_duration;
pub(crate) use analytics::is_valid_sampling;
pub(crate) use api::describe_unserved;
pub use api::{Checked, check_api, deployable, validate_api};
pub use claims::{ListenerClaim, is_preferred_host, listener_claims, without_port};
pub(crate) use flows::instead_of_second_selector;
pub(crate) use messages::check_header;
pub use operator_templates::{find_strings, is_template, is_within, operator_templates};
pub use security_settings::unknown_security_setting;

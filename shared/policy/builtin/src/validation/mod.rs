//! Validation of requests and responses, and threat protection.

mod json_schema;
pub mod json_threat_protection;
pub mod json_validation;
pub mod oas_validation;
pub mod regex_threat_protection;
pub mod request_validation;
pub(crate) mod threat;
pub mod xml_threat_protection;
pub mod xml_validation;

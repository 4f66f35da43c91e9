//! Validation of values written into HTTP messages: response templates, and headers and methods of
//! endpoints and flows.

use crate::{
    api::{Api, ResponseTemplate},
    read::ViolationCollector,
};

/// An HTTP token (RFC 9110 §5.6.2), as names of headers and methods are.
pub(super) fn is_token(text: &str) -> bool {
    let is_token_byte = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b);
    !text.is_empty() && text.bytes().all(is_token_byte)
}

/// The value of a header (RFC 9110 §5.5): no control characters but the tab.
fn is_field_value(text: &str) -> bool {
    !text.chars().any(|c| c.is_control() && c != '\t')
}

pub(super) fn check(api: &Api, collector: &ViolationCollector) {
    for (key, by_media_type) in &api.response_templates {
        for (media_type, template) in by_media_type {
            let path = format!("responseTemplates.{key}.{media_type}");
            check_template(template, &path, collector);
        }
    }
}

fn check_template(template: &ResponseTemplate, path: &str, collector: &ViolationCollector) {
    for (name, value) in &template.headers {
        check_header(name, value, &format!("{path}.headers.{name}"), collector);
    }
    if matches!(template.status, Some(100..=199)) {
        let found = template.status.unwrap_or_default().to_string();
        let expected = "a status from 200 to 599: an interim status is not a final response";
        collector.report_text(format!("{path}.status"), &found, expected);
    }
}

/// Checks a configured header. Expressions are evaluated later, but their source must be a valid
/// header value too.
pub(crate) fn check_header(name: &str, value: &str, path: &str, collector: &ViolationCollector) {
    if !name.is_empty() && !is_token(name) {
        collector.report_text(path, name, "the name of a header");
    }
    if !is_field_value(value) {
        let expected = "a value without line breaks and control characters";
        collector.report_text(path, "(not shown)", expected);
    }
}

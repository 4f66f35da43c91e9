//! Chooses how the values of expressions in a body are escaped.

use http::{HeaderMap, header::CONTENT_TYPE};
use tidegate_expression::Escaping;

/// Returns the escaping for a body in `syntax`, given the step's `escapeValues`.
pub(crate) fn configured(escape_values: bool, syntax: Escaping) -> Escaping {
    if escape_values {
        syntax
    } else {
        Escaping::None
    }
}

/// Returns the escaping for a body that is sent with these headers, given the step's `escapeValues`.
pub(crate) fn for_headers(escape_values: bool, headers: &HeaderMap) -> Escaping {
    let content_type = headers
        .get(CONTENT_TYPE)
        .and_then(|value| value.to_str().ok());
    let syntax = content_type.map_or(Escaping::Detected, Escaping::of_media_type);
    configured(escape_values, syntax)
}

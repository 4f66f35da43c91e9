//! Finds the response templates that Gravitee chooses for other failures.

use serde_json::Value;

/// The key that Gravitee gives a failure, that failure, and its key here.
const KEYS: [(&str, &str, &str); 4] = [
    (
        "JSON_INVALID_FORMAT",
        "a request that violates the schema",
        "JSON_INVALID_PAYLOAD",
    ),
    (
        "JSON_INVALID_RESPONSE_PAYLOAD",
        "a response that is not JSON",
        "JSON_INVALID_RESPONSE_FORMAT",
    ),
    (
        "JSON_INVALID_MESSAGE_PAYLOAD",
        "a message that json-xml cannot convert",
        "JSON_INVALID_PAYLOAD",
    ),
    (
        "XML_INVALID_MESSAGE_PAYLOAD",
        "a message that xml-json cannot convert",
        "XML_INVALID_PAYLOAD",
    ),
];

/// Calls `report` with the key and the message of each such template.
pub(super) fn check(templates: &Value, report: &mut dyn FnMut(&str, &str)) {
    for (theirs, failure, ours) in KEYS {
        if !templates[theirs].is_null() && templates[theirs] != templates[ours] {
            report(
                theirs,
                &format!("{failure} has the key {ours}; Gravitee uses this template for it"),
            );
        }
    }
}

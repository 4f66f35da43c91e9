//! References within a document.

use serde_json::Value;
use tidegate_model::Violation;

/// Maximum length of a chain of references.
const HOPS_MAX: usize = 16;

/// Returns what a local reference points to.
pub(super) fn target<'d>(document: &'d Value, reference: &str) -> Result<&'d Value, Violation> {
    let pointer = reference
        .strip_prefix('#')
        .map(percent_encoding::percent_decode_str);
    let found = pointer.and_then(|pointer| document.pointer(&pointer.decode_utf8_lossy()));
    found.ok_or_else(|| {
        let expected = "a reference to a part of this document: nothing is fetched";
        Violation::new("$ref", format!("{reference:?}"), expected)
    })
}

/// Returns the object at the end of its references.
pub(super) fn resolved<'d>(
    document: &'d Value,
    mut object: &'d Value,
) -> Result<&'d Value, Violation> {
    for _ in 0..HOPS_MAX {
        match object["$ref"].as_str() {
            Some(reference) => object = target(document, reference)?,
            None => return Ok(object),
        }
    }
    let expected = format!("at most {HOPS_MAX} references in a row, without a cycle");
    Err(Violation::new("$ref", &object["$ref"], expected))
}

/// Returns the fields of an object; none for another value.
pub(super) fn entries(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

/// Returns the items of a list; none for another value.
pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

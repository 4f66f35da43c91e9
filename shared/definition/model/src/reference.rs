//! Follows `$ref` within one JSON document. Nothing is fetched.

use serde_json::Value;

/// Maximum length of a chain of references.
const HOPS_MAX: usize = 32;

/// Why a chain of references leads to no object.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unresolved<'d> {
    /// This reference does not begin with `#`.
    #[error("{0}: a reference to another document")]
    External(&'d str),
    /// The document has nothing at this reference.
    #[error("nothing is at {}", .0.trim_start_matches('#'))]
    Missing(&'d str),
    /// The chain is still going on at this reference.
    #[error("{}: circular references, or more than {HOPS_MAX} in a row", .0.trim_start_matches('#'))]
    TooLong(&'d str),
}

/// Returns the JSON pointer of a reference into the same document.
#[must_use]
pub fn pointer_of(reference: &str) -> Option<String> {
    let fragment = percent_encoding::percent_decode_str(reference.strip_prefix('#')?);
    Some(fragment.decode_utf8_lossy().into_owned())
}

/// Returns what a reference into the same document points to.
#[must_use]
pub fn target<'d>(document: &'d Value, reference: &str) -> Option<&'d Value> {
    document.pointer(&pointer_of(reference)?)
}

/// Returns the object at the end of the references of `object`, and its pointer unless it is `object` itself.
///
/// # Errors
///
/// If a reference leaves the document or points to nothing, or the chain is too long.
pub fn follow<'d>(
    document: &'d Value,
    mut object: &'d Value,
) -> Result<(&'d Value, Option<String>), Unresolved<'d>> {
    let (mut last, mut hops) = (None, 0);
    while let Some(reference) = object["$ref"].as_str() {
        if hops == HOPS_MAX {
            return Err(Unresolved::TooLong(reference));
        }
        let pointer = pointer_of(reference).ok_or(Unresolved::External(reference))?;
        object = document
            .pointer(&pointer)
            .ok_or(Unresolved::Missing(reference))?;
        (last, hops) = (Some(pointer), hops + 1);
    }
    Ok((object, last))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn follows_a_chain_or_names_where_it_breaks() {
        let document = json!({
            "a": {"$ref": "#/b%20c"}, "b c": {"type": "string"},
            "loop": {"$ref": "#/loop"}, "file": {"$ref": "other.json#/a"}, "gone": {"$ref": "#/x"},
        });
        let from = |name: &str| follow(&document, &document[name]);
        assert_eq!(from("a"), Ok((&document["b c"], Some("/b c".to_owned()))));
        assert_eq!(from("b c"), Ok((&document["b c"], None)));
        assert_eq!(from("loop"), Err(Unresolved::TooLong("#/loop")));
        assert_eq!(from("file"), Err(Unresolved::External("other.json#/a")));
        assert_eq!(from("gone"), Err(Unresolved::Missing("#/x")));
    }
}

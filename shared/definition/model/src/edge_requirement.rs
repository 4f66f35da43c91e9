//! Makes edges of 0.2.0 and earlier reject one deployed object, whose new settings they would otherwise ignore.
//!
//! The object's `deployment_number` is written as text, which those edges cannot decode and quote in their rejection. Its
//! definition is unchanged.

use serde::{Deserialize as _, Deserializer, de::Error as _};
use serde_json::Value;

const FIELD: &str = "deployment_number";
const SUFFIX: &str = " needs an edge of release 0.3.0 or later";

/// Marks the object of an API, a shared policy group or the organisation. Nodes below feature level 7 cannot read it either.
pub fn mark(object: &mut Value) {
    if let Some(number) = object[FIELD].as_u64() {
        object[FIELD] = format!("{number}{SUFFIX}").into();
    }
}

/// Returns whether an object has the [`mark`].
#[must_use]
pub fn is_marked(object: &Value) -> bool {
    object[FIELD].is_string()
}

/// Reads a deployment's number, with or without the mark.
///
/// # Errors
/// Fails for any other value, such as the mark of a later release.
pub fn deployment_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let marked = || value.as_str()?.strip_suffix(SUFFIX)?.parse().ok();
    let number = value.as_u64().or_else(marked);
    number.ok_or_else(|| D::Error::custom(format!("cannot use the deployment {value}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_mark_of_this_release_is_read() {
        let mut object = json!({"deployment_number": 3});
        mark(&mut object);
        assert!(is_marked(&object));
        assert_eq!(deployment_number(&object[FIELD]).unwrap(), 3);
        assert!(deployment_number(json!("3 needs an edge of release 0.4.0 or later")).is_err());
    }
}

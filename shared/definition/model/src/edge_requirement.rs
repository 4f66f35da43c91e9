//! The feature level that a deployed API, shared policy group or organisation needs. It travels in the object.
//!
//! An edge below that level rejects this one object, and keeps its last good version. Edges of 0.3.0 do not read the level, so
//! the object's `deployment_number` is also written as text, which they cannot decode and quote in their rejection.

use serde::{Deserialize, Deserializer, de::Error as _};
use serde_json::Value;

use crate::{lenient::Lenient as _, outline::DeployedObject, release};

const LEVEL: &str = "feature_level";
const NUMBER: &str = "deployment_number";
/// Where 0.3.0 has put flows of the organisation that its predecessor lacked.
const ACTUAL_DEFINITION: &str = "actual_definition";

/// The fields of an object that every release must be able to read.
#[derive(Default, Deserialize)]
struct Header {
    feature_level: Option<u32>,
    started: Option<bool>,
}

/// States in an object that it needs `level`, unless every supported edge has that level. Nodes below it cannot read the
/// object either.
pub fn mark(object: &mut Value, level: u32) {
    if level <= release::MINIMUM {
        return;
    }
    object[LEVEL] = level.into();
    // Every edge must learn that an API is stopped.
    if DeployedObject::of(object).started != Some(false)
        && let Some(number) = object.get(NUMBER).and_then(Value::as_u64)
    {
        let version = release::version_of(level);
        object[NUMBER] =
            format!("{number}, which needs an edge of release {version} or later").into();
    }
}

/// Returns the level that an encoded object needs while it runs.
#[must_use]
pub fn level(object: &[u8]) -> u32 {
    let header: Header = serde_json::from_slice(object).unwrap_or_default();
    header.feature_level.unwrap_or(release::MINIMUM)
}

/// Checks that this release can use an encoded object. It can use any API that is stopped.
///
/// # Errors
/// Fails if the object needs a higher level, or is malformed.
pub fn check(object: &[u8]) -> Result<(), serde_json::Error> {
    let header: Header = serde_json::from_slice(object)?;
    match header.feature_level {
        Some(needed) if needed > release::SUPPORTED && header.started != Some(false) => {
            Err(serde_json::Error::custom(format!(
                "this deployment needs feature level {needed}, and the edge has {}: upgrade the edge",
                release::SUPPORTED
            )))
        }
        _ => Ok(()),
    }
}

/// Returns the definition in a deployed object; null if it has none.
#[must_use]
pub fn definition(object: &Value) -> &Value {
    object
        .get(ACTUAL_DEFINITION)
        .unwrap_or(&object["definition"])
}

/// The organisation's object, as any release has written it.
#[derive(Deserialize)]
pub(crate) struct EncodedOrganization {
    pub(crate) id: String,
    pub(crate) definition: Value,
    pub(crate) actual_definition: Option<Value>,
    #[serde(deserialize_with = "deployment_number")]
    pub(crate) deployment_number: u64,
}

/// Reads a deployment's number, also from the text of a [`mark`].
///
/// # Errors
/// Fails for a value that does not begin with a number.
pub fn deployment_number<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    let value = Value::deserialize(deserializer)?;
    let marked = || value.as_str()?.split([',', ' ']).next()?.parse().ok();
    let number = value.as_u64().or_else(marked);
    number.ok_or_else(|| D::Error::custom(format!("cannot use the deployment {value}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn marked(started: bool, level: u32) -> Value {
        let mut object = json!({"deployment_number": 3, "started": started});
        mark(&mut object, level);
        object
    }

    #[test]
    fn an_object_that_all_edges_can_run_stays_as_it_is() {
        let object = marked(true, release::MINIMUM);
        assert_eq!(object, json!({"deployment_number": 3, "started": true}));
    }

    #[test]
    fn only_a_running_object_of_a_higher_level_is_rejected() {
        for (started, needed, is_usable) in [
            (true, release::SUPPORTED, true),
            (true, release::SUPPORTED + 1, false),
            (false, release::SUPPORTED + 1, true),
        ] {
            let object = marked(started, needed);
            let encoded = object.to_string().into_bytes();
            assert_eq!(check(&encoded).is_ok(), is_usable, "{object}");
            assert_eq!(level(&encoded), needed);
            assert_eq!(object[NUMBER].is_string(), started);
            assert_eq!(deployment_number(&object[NUMBER]).unwrap(), 3);
        }
    }

    #[test]
    fn the_mark_of_the_previous_release_is_read() {
        let number = json!("12 needs an edge of release 0.3.0 or later");
        assert_eq!(deployment_number(number).unwrap(), 12);
    }
}

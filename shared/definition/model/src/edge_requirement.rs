//! The feature level that a deployed API, shared policy group or organisation needs. It travels in the object.
//!
//! An edge below that level rejects this one object, and keeps its last good version.

use serde::{Deserialize, de::Error as _};
use serde_json::Value;

use crate::release;

const LEVEL: &str = "feature_level";

/// The fields of an object that every release must be able to read.
#[derive(Default, Deserialize)]
struct Header {
    feature_level: Option<u32>,
    started: Option<bool>,
}

/// States in an object that it needs `level`, unless every supported edge has that level.
pub fn mark(object: &mut Value, level: u32) {
    if level > release::MINIMUM {
        object[LEVEL] = level.into();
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
        }
    }
}

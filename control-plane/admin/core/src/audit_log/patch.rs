//! JSON Patches between two versions of a resource, masked and bounded.

use std::cmp::Reverse;

use serde_json::{Value, json};

use super::masking::{self, OMITTED};

/// Maximum size of one patch.
const PATCH_BYTES_MAX: usize = 64 * 1024;
/// Maximum size of the patches of one write, which must fit into its log entry.
const WRITE_BYTES_MAX: usize = 384 * 1024;
/// Maximum size of a patch whose actor has filled their share of the log.
const SHORT_BYTES_MAX: usize = 1024;

/// Makes the patches of one write.
#[derive(Debug, Default)]
pub struct Patches {
    bytes: usize,
    is_short: bool,
}

impl Patches {
    pub fn new(is_short: bool) -> Self {
        Self { bytes: 0, is_short }
    }

    /// Returns the patch from `before` to `after`, which are objects. One that is too large loses
    /// its largest values, or else replaces the whole resource.
    pub fn between(&mut self, mut before: Value, mut after: Value) -> String {
        masking::fingerprint(&mut before);
        masking::fingerprint(&mut after);
        let mut patch = json!(json_patch::diff(&before, &after));
        masking::mask(&mut patch);
        let own_limit = if self.is_short {
            SHORT_BYTES_MAX
        } else {
            PATCH_BYTES_MAX
        };
        let limit = own_limit.min(WRITE_BYTES_MAX.saturating_sub(self.bytes));
        let mut text = patch.to_string();
        if text.len() > limit {
            let mut excess = text.len() - limit;
            let operations = patch.as_array_mut().into_iter().flatten();
            let mut values: Vec<_> = operations
                .filter_map(|op| op.get_mut("value"))
                .map(|value| (value.to_string().len(), value))
                .collect();
            // Largest first, so that a large edit does not hide a small one.
            values.sort_by_key(|(size, _)| Reverse(*size));
            for (size, value) in values
                .into_iter()
                .take_while(|(size, _)| *size > OMITTED.len() + 2)
            {
                if excess > 0 {
                    *value = OMITTED.into();
                    excess = excess.saturating_sub(size - OMITTED.len() - 2);
                }
            }
            text = patch.to_string();
        }
        if text.len() > limit {
            text = json!([{"op": "replace", "path": "", "value": OMITTED}]).to_string();
        }
        self.bytes += text.len();
        text
    }
}

/// Removes the fields that are null or empty text.
pub fn present(mut object: Value) -> Value {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|_, value| !value.is_null() && value != "");
    }
    object
}

#[cfg(test)]
mod tests {
    use super::*;

    fn patch(before: Value, after: Value) -> Value {
        serde_json::from_str(&Patches::default().between(before, after)).unwrap()
    }

    #[test]
    fn shows_that_a_secret_has_changed_but_not_how() {
        let changed = patch(
            json!({"password": "a", "token": "t"}),
            json!({"password": "b", "token": "t"}),
        );
        assert_eq!(
            changed,
            json!([{"op": "replace", "path": "/password", "value": "********"}])
        );
    }

    #[test]
    fn a_large_patch_keeps_its_paths_and_small_values() {
        let changed = patch(
            json!({}),
            json!({"picture": "x".repeat(PATCH_BYTES_MAX), "target": "https://example.org"}),
        );
        assert_eq!(
            changed,
            json!([{"op": "add", "path": "/picture", "value": OMITTED}, {"op": "add", "path": "/target", "value": "https://example.org"}])
        );
    }

    #[test]
    fn the_patches_of_one_write_are_bounded() {
        let mut patches = Patches::default();
        let sizes = (0..100).map(|_| {
            patches
                .between(json!({}), json!({"a": "x".repeat(60_000)}))
                .len()
        });
        assert!(sizes.sum::<usize>() < WRITE_BYTES_MAX + 100 * 64);
    }
}

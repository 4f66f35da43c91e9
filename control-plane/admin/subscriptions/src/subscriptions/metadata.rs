//! Validates the metadata of a subscription.

use std::collections::BTreeMap;

use tidegate_control_admin_core::{AdminError, bounded};

/// Maximum number of metadata entries.
const METADATA_MAX: usize = 25;
/// Maximum length of a metadata key or value in characters.
const METADATA_CHARS_MAX: usize = 1024;

pub(super) fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<(), AdminError> {
    if metadata.len() > METADATA_MAX {
        return Err(AdminError::field(
            "metadata",
            &format!("at most {METADATA_MAX} pairs"),
        ));
    }
    for (key, value) in metadata {
        bounded("metadata", key, 1, METADATA_CHARS_MAX)?;
        bounded("metadata", value, 0, METADATA_CHARS_MAX)?;
    }
    Ok(())
}

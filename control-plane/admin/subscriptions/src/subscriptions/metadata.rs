//! Validates the metadata of a subscription.

use std::collections::BTreeMap;

use tidegate_control_admin_core::{AdminError, bounded};
use tidegate_model::limits::{SUBSCRIPTION_METADATA, SUBSCRIPTION_METADATA_TEXT};

pub(super) fn check_metadata(metadata: &BTreeMap<String, String>) -> Result<(), AdminError> {
    if metadata.len() > SUBSCRIPTION_METADATA {
        return Err(AdminError::field(
            "metadata",
            &format!("at most {SUBSCRIPTION_METADATA} pairs"),
        ));
    }
    for (key, value) in metadata {
        bounded("metadata", key, 1, SUBSCRIPTION_METADATA_TEXT)?;
        bounded("metadata", value, 0, SUBSCRIPTION_METADATA_TEXT)?;
    }
    Ok(())
}

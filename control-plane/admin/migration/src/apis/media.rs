//! Deletes the files that Gravitee no longer has.

use std::collections::BTreeSet;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;
use tidegate_control_admin_core::{AdminError, definition::text};
use tidegate_control_admin_portal::media;

use super::documents;
use crate::importer::Context;

/// Returns the hashes that the files of a definition have here.
pub(super) fn hashes(document: &Value) -> BTreeSet<String> {
    let files = document
        .get("apiMedia")
        .and_then(Value::as_array)
        .into_iter()
        .flatten();
    files
        .filter_map(|file| STANDARD.decode(text(file, "data")?.trim()).ok())
        .map(|content| media::hash_of(&content))
        .collect()
}

/// Deletes a file of an API, unless something here uses it.
pub(super) fn delete(cx: &mut Context<'_>, api: &str, hash: &str) -> Result<(), AdminError> {
    let deletion = media::delete(&cx.after, cx.environment, Some(api), hash);
    let deleted = deletion.and_then(|write| cx.merge(write.unwrap_or_default()));
    if let Some(cause) = documents::rejection(deleted)? {
        cx.differs("file-not-deleted", "apiMedia", cause);
    }
    Ok(())
}

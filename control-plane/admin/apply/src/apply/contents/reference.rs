//! What a draft keeps of an entry that became a page: its ID, and the fields that pages do not have.
//!
//! They stay in the draft because a `source` may have credentials, which the readers of pages must not see.

use serde_json::{Map, Value, json};
use tidegate_control_admin_core::definition::text;
use tidegate_model::page::STORED_MARK;

use super::entries::{FILE_NAME, TEMPLATE};

/// Marks an exported page that the draft does not refer to, so that applying the export changes nothing.
pub(crate) const SEPARATE: &str = "x-tidegate-separate";
/// The unconverted fields of translations, by language.
const TRANSLATIONS: &str = "x-tidegate-translations";
const ATTACHED: &str = "attachedMedia";
/// The fields that an export derives from the page.
const CONVERTED: [&str; 21] = [
    "accessControls",
    ATTACHED,
    "attached_media",
    "configuration",
    "content",
    "excludedAccessControls",
    "excluded_groups",
    "homepage",
    "id",
    "name",
    "order",
    "parent",
    "parentId",
    "published",
    "type",
    "visibility",
    FILE_NAME,
    SEPARATE,
    STORED_MARK,
    TEMPLATE,
    TRANSLATIONS,
];

pub(crate) fn is_reference(entry: &Value) -> bool {
    entry[STORED_MARK] == true && text(entry, "id").is_some()
}

/// Returns the reference to the page `id`. `missing` are its attachments without a file.
pub(super) fn new(id: &str, entry: &Value, missing: &[Value]) -> Value {
    let mut reference = json!({"id": id, STORED_MARK: true});
    add_unconverted(&mut reference, entry);
    if !missing.is_empty() {
        reference[ATTACHED] = json!(missing);
    }
    reference
}

/// Returns a reference without what the format of its file has added.
pub(super) fn read(entry: &Value) -> (String, Value) {
    let id = text(entry, "id").unwrap_or_default();
    let missing = entry[ATTACHED].as_array().map_or(&[][..], Vec::as_slice);
    let mut reference = new(id, entry, missing);
    if entry[TRANSLATIONS].is_object() {
        reference[TRANSLATIONS] = entry[TRANSLATIONS].clone();
    }
    (id.to_owned(), reference)
}

/// Returns whether a reference has no more than the ID.
pub(super) fn is_bare(reference: &Value) -> bool {
    reference.as_object().map(Map::len) == Some(2)
}

pub(super) fn add_translation(reference: &mut Value, translation: &Value) {
    let mut fields = json!({});
    add_unconverted(&mut fields, translation);
    if fields != json!({}) {
        reference[TRANSLATIONS][language(translation)] = fields;
    }
}

/// Adds what the draft has `kept` to the entries of a page and its translations.
pub(crate) fn restore(entries: &mut [Value], kept: &Value) {
    let Some((page, translations)) = entries.split_first_mut() else {
        return;
    };
    add_unconverted(page, kept);
    let missing = kept[ATTACHED].as_array().filter(|_| is_reference(kept));
    if let (Some(attached), Some(missing)) = (page[ATTACHED].as_array_mut(), missing) {
        attached.extend(missing.iter().cloned());
    }
    for translation in translations {
        let fields = &kept[TRANSLATIONS][language(translation)];
        add_unconverted(translation, fields);
    }
}

fn language(translation: &Value) -> String {
    let language = text(&translation["configuration"], "lang");
    language.unwrap_or_default().to_ascii_lowercase()
}

fn add_unconverted(target: &mut Value, entry: &Value) {
    for (field, value) in entry.as_object().into_iter().flatten() {
        if !CONVERTED.contains(&field.as_str()) {
            target[field] = value.clone();
        }
    }
}

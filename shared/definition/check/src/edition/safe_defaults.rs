//! The values that every format gets where Gravitee's default opens access, loses data or repeats a write.
//!
//! A file that lacks such a field means the safe value, which the reader writes. A stored definition that lacks it means what
//! edges assume, so that an upgrade changes no running API.

use serde_json::Value;
use tidegate_model::{Edition, Kind, Notice, NoticeCode, SourceDocument, schema::is_blank};

use super::defaults::{MarkedField, marked_fields, remove, write_absent, write_defaults_at};

/// Writes the safe defaults of a cluster at the feature `level` into a canonical document, and returns their paths.
pub fn write_safe_defaults(kind: Kind, canonical: &mut Value, level: u32) -> Vec<Vec<String>> {
    write_defaults_at(kind, canonical, Edition::V1, level)
}

/// Writes what edges assume into each field of a stored document that lacks its safe default. A reader then keeps its meaning.
pub fn spell_out_old_defaults(kind: Kind, canonical: &mut Value) {
    write_absent(kind, canonical, &|field| {
        field.is_safe.then(|| field.v1.clone())
    });
}

/// Lists the fields of a canonical document that have a safe default, and no value.
#[must_use]
pub fn missing_safe_defaults(kind: Kind, canonical: &Value) -> Vec<MarkedField> {
    let mut fields = marked_fields(kind, canonical);
    fields.retain(|field| field.is_safe && is_blank(&field.value));
    fields
}

/// Returns a document without those of its `defaulted` fields that the `running` definition lacks; `None` if there are none.
///
/// Fields are matched by their names, because removing a plan moves the others.
#[must_use]
pub fn without_new_defaults(
    kind: Kind,
    canonical: &Value,
    defaulted: &[Vec<String>],
    running: &Value,
) -> Option<Value> {
    if defaulted.is_empty() {
        return None;
    }
    let missing = missing_safe_defaults(kind, running);
    let mut kept = None;
    for path in defaulted {
        if missing.iter().any(|field| field.path.last() == path.last()) {
            remove(kept.get_or_insert_with(|| canonical.clone()), path);
        }
    }
    kept
}

/// Describes how the safe defaults change a definition that comes from Gravitee.
#[must_use]
pub fn safe_default_differences(kind: Kind, canonical: &Value) -> Vec<Notice> {
    let describe = |field: &MarkedField| {
        let message = format!(
            "it is absent, so it gets the safe value {}; Gravitee behaves as with {}",
            field.v2, field.v1
        );
        Notice::new(
            NoticeCode::GraviteeDifference,
            field.written_path(),
            message,
        )
    };
    let missing = missing_safe_defaults(kind, canonical);
    missing.iter().map(describe).collect()
}

/// Writes the safe defaults into a document of any format but `tidegate/v2`.
pub(super) fn complete(document: &mut SourceDocument, level: u32) {
    match document {
        SourceDocument::Api(api) => {
            api.defaulted = write_safe_defaults(Kind::Api, &mut api.canonical, level);
        }
        SourceDocument::Asset(asset) => {
            asset.defaulted = write_safe_defaults(asset.kind.kind(), &mut asset.canonical, level);
        }
        _ => {}
    }
}

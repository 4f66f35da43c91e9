//! Writes a canonical document in a requested format.

use serde_json::Value;

use super::{asset, envelope, fields::json_text, gko, native};
use crate::{
    asset::AssetKind,
    document::{ExportFacts, Spelling, yaml},
};

/// Writes a canonical document in a spelling: JSON for [`Spelling::Runtime`] and [`Spelling::Envelope`], YAML for the
/// others. Parsing the result gives the same canonical document.
#[must_use]
pub fn export(canonical: &Value, spelling: Spelling, facts: &ExportFacts) -> String {
    let Value::Object(document) = canonical else {
        return yaml::to_yaml(canonical);
    };
    let document = document.clone();
    match spelling {
        Spelling::Runtime => json_text(&Value::Object(document)),
        Spelling::Envelope => json_text(&envelope::write(document, facts)),
        Spelling::Gko => yaml::to_yaml(&gko::write(document, facts)),
        Spelling::Native => yaml::to_yaml(&native::write(document, facts)),
    }
}

/// Writes the canonical document of an asset in a spelling: JSON as management answers it for [`Spelling::Runtime`] and
/// [`Spelling::Envelope`], YAML for the others. `None` when the spelling has no such kind.
#[must_use]
pub fn export_asset(
    kind: AssetKind,
    canonical: &Value,
    spelling: Spelling,
    facts: &ExportFacts,
) -> Option<String> {
    let document = canonical.as_object()?.clone();
    asset::write(kind, document, spelling, facts)
}

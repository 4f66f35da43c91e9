//! Field types that several resource configurations share.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use tidegate_model::Secret;

/// A header of a call.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CallHeader {
    /// Name of the header.
    pub name: String,
    /// Its value; may have expressions.
    #[serde(default)]
    pub value: String,
}

pub(super) fn secret<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Secret<String>, D::Error> {
    let text = Option::<String>::deserialize(deserializer)?;
    Ok(Secret::new(text.unwrap_or_default()))
}

//! The fields of an API object that withdraw access. A newer release may have written them, so a malformed field is empty and
//! leaves the others readable. A field that is only compared stays a `Value`.

use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::{Map, Value};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Deployment {
    #[serde(deserialize_with = "or_default")]
    pub(super) started: bool,
    #[serde(deserialize_with = "or_default")]
    pub(super) groups: Map<String, Value>,
    pub(super) definition: Value,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Definition {
    pub(super) resources: Value,
    pub(super) properties: Value,
    #[serde(deserialize_with = "objects")]
    pub(super) plans: Vec<Plan>,
    #[serde(flatten)]
    pub(super) flows: Flows,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Plan {
    pub(super) id: Value,
    #[serde(deserialize_with = "or_default")]
    pub(super) tags: Vec<Value>,
    #[serde(rename = "tagMatch")]
    pub(super) tag_match: Value,
    #[serde(flatten)]
    pub(super) flows: Flows,
    #[serde(flatten)]
    pub(super) rules: PlanRules,
}

/// Which clients a plan admits.
#[derive(Default, Deserialize, PartialEq)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct PlanRules {
    #[serde(deserialize_with = "present")]
    security: Option<Value>,
    #[serde(deserialize_with = "present")]
    paths: Option<Value>,
    #[serde(deserialize_with = "present")]
    except_paths: Option<Value>,
    #[serde(deserialize_with = "present")]
    selection_rule: Option<Value>,
    #[serde(deserialize_with = "present")]
    on_expression_error: Option<Value>,
    #[serde(deserialize_with = "present")]
    condition_mode: Option<Value>,
}

impl PlanRules {
    /// Returns the security type in its canonical spelling.
    pub(super) fn security_type(&self) -> Option<String> {
        let written = self.security.as_ref()?["type"].as_str()?;
        Some(written.to_lowercase().replace('_', "-"))
    }
}

/// The flows of an API or a plan.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Flows {
    #[serde(rename = "flowExecution")]
    pub(super) execution: Value,
    #[serde(rename = "flows", deserialize_with = "objects")]
    pub(super) list: Vec<Flow>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Flow {
    pub(super) enabled: Value,
    pub(super) selectors: Value,
    #[serde(flatten)]
    pub(super) phases: Map<String, Value>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Step {
    #[serde(deserialize_with = "or_default")]
    pub(super) policy: String,
    pub(super) enabled: Value,
    pub(super) condition: Value,
}

/// Decodes an object. Any other value has no fields, although Serde would read a list as a struct.
pub(super) fn decode<T: Default + DeserializeOwned>(value: &Value) -> T {
    match value {
        Value::Object(_) => T::deserialize(value).unwrap_or_default(),
        _ => T::default(),
    }
}

fn or_default<'de, D: Deserializer<'de>, T: Default + DeserializeOwned>(
    field: D,
) -> Result<T, D::Error> {
    Ok(T::deserialize(Value::deserialize(field)?).unwrap_or_default())
}

fn objects<'de, D: Deserializer<'de>, T: Default + DeserializeOwned>(
    field: D,
) -> Result<Vec<T>, D::Error> {
    let items: Vec<Value> = or_default(field)?;
    Ok(items.iter().map(decode).collect())
}

/// Tells `null` from a missing field.
fn present<'de, D: Deserializer<'de>>(field: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(field).map(Some)
}

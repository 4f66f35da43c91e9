//! Lenient deserialization of configurations whose scalars have the wrong type.
//!
//! Gravitee reads them with Jackson, which accepts `"10"` as a number, `"true"` as a boolean and
//! `5` as a string, and definitions rely on that. The expected type comes from the schema, because
//! serde does not always know it (`untagged`, `flatten`).

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::{Number, Value};
use thiserror::Error;
use tidegate_expression::{CompileError, Condition, Template};
use tidegate_model::lenient::Lenient as _;

use crate::schema::{Keywords, is_null_type, resolved, schema_of};

/// Deserializes a configuration, coercing scalars as [`coerce_scalars`] does.
///
/// # Errors
/// Fails on the first invalid field.
pub fn read_configuration<C: DeserializeOwned + JsonSchema>(
    configuration: &Value,
) -> Result<C, ConfigError> {
    // Nearly all configurations have the right types and need no schema.
    deserialize(configuration)
        .or_else(|_strict| deserialize(&coerce_scalars(&schema_of::<C>(), configuration)))
}

fn deserialize<C: DeserializeOwned>(configuration: &Value) -> Result<C, ConfigError> {
    serde_path_to_error::deserialize(configuration).map_err(|error| {
        let path = match error.path().to_string() {
            path if path == "." => String::new(),
            path => path,
        };
        ConfigError::new(path, "a value of the wrong form", error.inner().to_string())
    })
}

/// Returns the configuration with its scalars coerced to the types in `schema`, where that
/// preserves their meaning.
///
/// An empty string becomes null for an optional number or boolean. Everything else is unchanged.
#[must_use]
pub fn coerce_scalars(schema: &Value, configuration: &Value) -> Value {
    let mut configuration = configuration.clone();
    convert(&mut configuration, schema, schema);
    configuration
}

fn convert(value: &mut Value, schema: &Value, root: &Value) {
    let may_be_null = Keywords::of(schema).any_of.iter().any(is_null_type);
    let schema = resolved(root, schema);
    let keywords = Keywords::of(schema);
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                let known = keywords.property(name);
                if let Some(schema) = known.or_else(|| schema.get("additionalProperties")) {
                    convert(field, schema, root);
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                convert(item, keywords.items, root);
            }
        }
        // A number that may be written as a string has `anyOf` alternatives, none of which accepts
        // an empty string.
        Value::String(text)
            if may_be_null && schema.get("anyOf").is_some() && text.trim().is_empty() =>
        {
            *value = Value::Null;
        }
        scalar => {
            if let Some(coerce) = coerce(scalar, keywords.types) {
                *scalar = coerce;
            }
        }
    }
}

/// Coerces a scalar to one of `types`. Returns `None` if it already has one or cannot be coerced.
fn coerce(scalar: &Value, types: &Value) -> Option<Value> {
    let accepts = |name: &str| match types {
        Value::Array(types) => types.iter().any(|one| one == name),
        one => one == name,
    };
    match scalar {
        Value::String(_) if accepts("string") => None,
        Value::String(text) => match text.trim() {
            "" => accepts("null").then_some(Value::Null),
            text if accepts("boolean") => text.to_ascii_lowercase().parse().ok().map(Value::Bool),
            text if accepts("integer") => text.parse::<i64>().ok().map(Value::from),
            text if accepts("number") => Number::from_f64(text.parse().ok()?).map(Value::Number),
            _ => None,
        },
        Value::Number(number) if accepts("integer") => whole(number),
        Value::Number(_) if accepts("number") => None,
        Value::Number(number) if accepts("boolean") => {
            number.as_i64().map(|number| Value::Bool(number != 0))
        }
        // A fraction may have lost digits by now: `1.10` is 1.1.
        Value::Number(number) if accepts("string") && !number.is_f64() => {
            Some(Value::String(number.to_string()))
        }
        Value::Bool(flag) if accepts("string") && !accepts("boolean") => {
            Some(Value::String(flag.to_string()))
        }
        _ => None,
    }
}

/// The integer that was written as a fraction, such as `10.0`.
fn whole(number: &Number) -> Option<Value> {
    let written = number.as_f64().filter(|_| number.is_f64())?;
    let whole = format!("{written:.0}").parse::<i64>().ok();
    whole.filter(|_| written.fract() == 0.0).map(Value::from)
}

/// A configuration that a policy cannot work with.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
#[error("{path}: found {value}, expected {expected}")]
pub struct ConfigError {
    /// Path in the configuration, such as `addHeaders[0].value`; empty for the root.
    pub path: String,
    /// The value found.
    pub value: String,
    /// The value expected.
    pub expected: String,
}

impl ConfigError {
    /// Creates an error for the field at `path`.
    #[must_use]
    pub fn new(
        path: impl Into<String>,
        value: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            path: path.into(),
            value: value.into(),
            expected: expected.into(),
        }
    }

    fn expression(path: impl Into<String>, error: &CompileError) -> Self {
        Self {
            path: path.into(),
            value: format!("{} at position {}", error.found, error.position),
            expected: error.expected.clone(),
        }
    }

    /// Compiles the template in the field at `path`.
    ///
    /// # Errors
    /// Fails with the field's path and the position in the text.
    pub fn template(path: impl Into<String>, source: &str) -> Result<Template, Self> {
        Template::compile(source).map_err(|error| Self::expression(path, &error))
    }

    /// Compiles the condition in the field at `path`.
    ///
    /// # Errors
    /// Fails with the field's path and the position in the text.
    pub fn condition(path: impl Into<String>, source: &str) -> Result<Condition, Self> {
        Condition::compile(source).map_err(|error| Self::expression(path, &error))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[derive(Debug, Default, PartialEq, Deserialize, JsonSchema)]
    #[serde(rename_all = "camelCase", default)]
    struct Config {
        limit: u32,
        share: Option<f64>,
        timeout: Option<u64>,
        strict: Option<bool>,
        name: Option<String>,
        inner: Option<Inner>,
        list: Vec<Inner>,
        weights: BTreeMap<String, i32>,
    }

    #[derive(Debug, Default, PartialEq, Deserialize, JsonSchema)]
    struct Inner {
        port: u16,
    }

    fn read(configuration: &Value) -> Result<Config, ConfigError> {
        read_configuration(configuration)
    }

    #[test]
    fn scalars_of_another_type_are_read_at_any_depth() {
        let lenient = json!({
            "limit": " 10 ", "share": "0.5", "timeout": 30.0, "strict": "True", "name": 5,
            "inner": {"port": "80"}, "list": [{"port": "81"}, {"port": 82}], "weights": {"a": "-1"},
            "unknown": "7"
        });
        let strict = json!({
            "limit": 10, "share": 0.5, "timeout": 30, "strict": true, "name": "5",
            "inner": {"port": 80}, "list": [{"port": 81}, {"port": 82}], "weights": {"a": -1}
        });
        assert_eq!(read(&lenient), read(&strict));
        assert_eq!(read(&strict).unwrap().limit, 10);
        for (flag, expected) in [(json!("false"), false), (json!(0), false), (json!(1), true)] {
            let found = read(&json!({"strict": flag, "name": false})).unwrap();
            assert_eq!(found.strict, Some(expected));
            assert_eq!(found.name.as_deref(), Some("false"));
        }
    }

    #[test]
    fn empty_string_is_null_except_for_strings() {
        let found = read(&json!({"timeout": "", "strict": " ", "name": ""})).unwrap();
        assert_eq!((found.timeout, found.strict), (None, None));
        assert_eq!(found.name.as_deref(), Some(""));
    }

    #[test]
    fn rejects_uncoercible_value_with_path() {
        for (configuration, path) in [
            (json!({"limit": "abc"}), "limit"),
            (json!({"timeout": "5", "limit": "abc"}), "limit"),
            (json!({"limit": ""}), "limit"),
            (json!({"limit": "-1"}), "limit"),
            (json!({"limit": 1.5}), "limit"),
            (json!({"limit": true}), "limit"),
            (json!({"share": "NaN"}), "share"),
            (json!({"strict": "yes"}), "strict"),
            (json!({"name": 1.1}), "name"),
            (json!({"name": ["a"]}), "name"),
            (
                json!({"list": [{"port": 1}, {"port": "x"}]}),
                "list[1].port",
            ),
            (json!("text"), ""),
        ] {
            assert_eq!(
                read(&configuration).unwrap_err().path,
                path,
                "{configuration}"
            );
        }
    }
}

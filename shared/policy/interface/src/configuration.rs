//! Reads configurations whose scalars have another type than they should.
//!
//! Gravitee reads them with Jackson, to which `"10"` is a number, `"true"` a flag and `5` a text, and definitions rely
//! on it. What a member should be is asked of the schema: serde does not always know (`untagged`, `flatten`).

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde_json::{Number, Value};

use crate::kind::ConfigError;
use crate::schema::{resolved, schema_of};

/// Reads a configuration; scalars are converted as by [`with_types_of`].
///
/// # Errors
/// Fails with the first member that has a wrong form.
pub fn read_configuration<C: DeserializeOwned + JsonSchema>(
    configuration: &Value,
) -> Result<C, ConfigError> {
    // Nearly all are as they should be, and need no schema.
    deserialize(configuration)
        .or_else(|_strict| deserialize(&with_types_of(&schema_of::<C>(), configuration)))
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

/// Returns the configuration with its scalars in the types that `schema` asks for, where they say the same in them.
///
/// An empty text is null where a number or a flag may be missing. Everything else stays as it is.
#[must_use]
pub fn with_types_of(schema: &Value, configuration: &Value) -> Value {
    let mut configuration = configuration.clone();
    convert(&mut configuration, schema, schema);
    configuration
}

fn convert(value: &mut Value, schema: &Value, root: &Value) {
    let mut alternatives = schema["anyOf"].as_array().into_iter().flatten();
    let may_be_null = alternatives.any(|one| one["type"] == "null");
    let schema = resolved(root, schema);
    match value {
        Value::Object(members) => {
            for (name, member) in members {
                let known = schema["properties"].get(name);
                if let Some(schema) = known.or_else(|| schema.get("additionalProperties")) {
                    convert(member, schema, root);
                }
            }
        }
        Value::Array(items) => {
            for item in items {
                convert(item, &schema["items"], root);
            }
        }
        // A number that may be written as text has alternatives; none of them is empty.
        Value::String(text)
            if may_be_null && schema.get("anyOf").is_some() && text.trim().is_empty() =>
        {
            *value = Value::Null;
        }
        scalar => {
            if let Some(converted) = converted(scalar, &schema["type"]) {
                *scalar = converted;
            }
        }
    }
}

/// The scalar in one of `types`; `None` if it has one already, or says nothing in them.
fn converted(scalar: &Value, types: &Value) -> Option<Value> {
    let takes = |name: &str| match types {
        Value::Array(types) => types.iter().any(|one| one == name),
        one => one == name,
    };
    match scalar {
        Value::String(_) if takes("string") => None,
        Value::String(text) => match text.trim() {
            "" => takes("null").then_some(Value::Null),
            text if takes("boolean") => text.to_ascii_lowercase().parse().ok().map(Value::Bool),
            text if takes("integer") => text.parse::<i64>().ok().map(Value::from),
            text if takes("number") => Number::from_f64(text.parse().ok()?).map(Value::Number),
            _ => None,
        },
        Value::Number(number) if takes("integer") => whole(number),
        Value::Number(_) if takes("number") => None,
        Value::Number(number) if takes("boolean") => {
            number.as_i64().map(|number| Value::Bool(number != 0))
        }
        // A fraction may have lost digits by now: `1.10` is 1.1.
        Value::Number(number) if takes("string") && !number.is_f64() => {
            Some(Value::String(number.to_string()))
        }
        Value::Bool(flag) if takes("string") && !takes("boolean") => {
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
    fn an_empty_text_is_a_number_or_flag_that_is_missing_but_stays_a_text() {
        let found = read(&json!({"timeout": "", "strict": " ", "name": ""})).unwrap();
        assert_eq!((found.timeout, found.strict), (None, None));
        assert_eq!(found.name.as_deref(), Some(""));
    }

    #[test]
    fn what_says_nothing_in_the_right_type_is_refused_with_its_place() {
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

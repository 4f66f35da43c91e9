//! Numbers that exported definitions usually write as strings.
//!
//! Coercing other scalars needs a schema lookup (see `tidegate_policy::read_configuration`) for
//! each API that an edge compiles; this type avoids it.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::Error;
use serde::{Deserialize, Deserializer};

/// A whole number that is not negative, written as a number or as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WholeNumber(pub u64);

impl<'de> Deserialize<'de> for WholeNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Raw {
            Number(u64),
            Text(String),
        }
        let number = match Raw::deserialize(deserializer) {
            Ok(Raw::Number(number)) => Some(number),
            Ok(Raw::Text(text)) => text.trim().parse().ok(),
            Err(_) => None,
        };
        number
            .map(Self)
            .ok_or_else(|| D::Error::custom("a whole number that is not negative"))
    }
}

impl JsonSchema for WholeNumber {
    fn schema_name() -> Cow<'static, str> {
        "WholeNumber".into()
    }

    fn json_schema(_generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [
                {"type": "integer", "minimum": 0},
                {"type": "string", "pattern": "^\\s*[0-9]+\\s*$"}
            ]
        })
    }
}

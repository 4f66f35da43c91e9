//! One schema, whatever its language.

use tidegate_policy::ConfigError;

use super::SchemaFormat;
use crate::support::avro::{self, JsonForm};
use crate::support::schema_registry::{Referenced, RegisteredSchema, unframed};
use crate::transformation::protobuf_json::{self, JsonOptions};
use crate::validation::json_validation;

#[derive(Debug)]
pub(super) enum Schema {
    Json(json_validation::Schema),
    Avro(avro::Schema),
    Protobuf(protobuf_json::Schema),
}

impl Schema {
    /// Compiles the text of a schema, which may refer to some others.
    ///
    /// # Errors
    /// It is none in this language.
    pub(super) fn new(
        text: &str,
        format: SchemaFormat,
        others: &[Referenced],
    ) -> Result<Self, ConfigError> {
        match format {
            SchemaFormat::Json => json_validation::compile_schema(text, others).map(Self::Json),
            SchemaFormat::Avro => compile(text, others).map(Self::Avro),
            SchemaFormat::Protobuf => compile(text, others).map(Self::Protobuf),
        }
    }

    /// Checks a value, with the id of a schema before the data if `is_framed`.
    ///
    /// # Errors
    /// Says what is wrong. Nothing of the value is in the text.
    pub(super) fn check(&self, value: &[u8], is_framed: bool) -> Result<(), String> {
        let data = if is_framed { unframed(value)?.1 } else { value };
        match self {
            Self::Json(schema) => {
                let json = serde_json::from_slice(data).map_err(|_none| "it is no JSON")?;
                schema.fault(&json).map_or(Ok(()), Err)
            }
            Self::Avro(schema) => {
                let read = schema.to_json(data, JsonForm::Avro);
                read.map(drop).map_err(|error| error.to_string())
            }
            // Behind the id it says which message of the schema it is.
            Self::Protobuf(schema) => schema
                .to_json(value, is_framed, &JsonOptions::default())
                .map(drop),
        }
    }
}

fn compile<S: RegisteredSchema>(text: &str, others: &[Referenced]) -> Result<S, ConfigError> {
    S::linked(text, others).map_err(|error| ConfigError::new("schema", error, S::FORM))
}

impl RegisteredSchema for Schema {
    const FORM: &'static str = "a schema";

    fn linked(text: &str, others: &[Referenced]) -> Result<Self, String> {
        Self::registered(text, None, others)
    }

    fn registered(
        text: &str,
        language: Option<&str>,
        others: &[Referenced],
    ) -> Result<Self, String> {
        let format = match language {
            None | Some("AVRO") => SchemaFormat::Avro,
            Some("JSON") => SchemaFormat::Json,
            Some("PROTOBUF") => SchemaFormat::Protobuf,
            Some(other) => return Err(format!("its language is {other}")),
        };
        Self::new(text, format, others).map_err(|error| error.to_string())
    }
}

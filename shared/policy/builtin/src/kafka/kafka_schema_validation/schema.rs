//! A schema of any format.

use tidegate_json::LazyDocument;
use tidegate_policy::{ConfigError, Content};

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
    /// Compiles a schema, which may reference `others`.
    ///
    /// # Errors
    /// The text is not a valid schema of this format.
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

    /// Validates a value, which starts with a schema ID if `is_framed`.
    ///
    /// # Errors
    /// Describes the violation, without any of the value.
    pub(super) fn check(&self, content: &Content, is_framed: bool) -> Result<(), String> {
        let value = &content.bytes().cloned().unwrap_or_default();
        let data = if is_framed { unframed(value)?.1 } else { value };
        match self {
            Self::Json(schema) => {
                let document = match is_framed {
                    true => &LazyDocument::new(value.slice_ref(data)),
                    false => content.document(),
                };
                let json = document.parsed().map_err(|_error| "it is not valid JSON")?;
                schema.first_error(json.root()).map_or(Ok(()), Err)
            }
            Self::Avro(schema) => {
                let read = schema.to_json(data, JsonForm::Avro);
                read.map(drop).map_err(|error| error.to_string())
            }
            // The message index follows the schema ID.
            Self::Protobuf(schema) => schema
                .to_json(value, is_framed, &JsonOptions::default())
                .map(drop),
        }
    }
}

fn compile<S: RegisteredSchema>(text: &str, others: &[Referenced]) -> Result<S, ConfigError> {
    S::linked(text, others).map_err(|error| ConfigError::new("schema", error, S::DESCRIPTION))
}

impl RegisteredSchema for Schema {
    const DESCRIPTION: &'static str = "a schema";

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

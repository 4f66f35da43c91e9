//! Compiles and runs the `avro-json` policy.

use bytes::Bytes;
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, Exchange, Phase, PolicyKind, Services,
};

use super::config::{AvroConversion, AvroJsonConfig, SchemaLocation, SerializationFormat};
use crate::support::avro::{JsonForm, Schema};
use crate::support::half::WITH_MESSAGES;
use crate::transformation::conversion::{Conversion, ConversionJob, conversion_step};
use crate::transformation::data_schema::DataSchema;

/// Error key for a body that does not match the schema.
pub const FAILURE_KEY: &str = "INVALID_AVRO_TRANSFORMATION";

/// The `avro-json` policy.
#[derive(Debug)]
pub struct AvroJson;

impl PolicyKind for AvroJson {
    const NAME: &'static str = "avro-json";
    const PHASES: &'static [Phase] = WITH_MESSAGES;
    type Config = AvroJsonConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let resource = config.resource_name.as_deref();
        let text = config.schema_definition.as_deref();
        let schema = match config.schema_location.unwrap_or_default() {
            SchemaLocation::Inline => {
                DataSchema::inline("schemaDefinition", text, config.serialization_format)?
            }
            SchemaLocation::SchemaRegistry => {
                DataSchema::registered("resourceName", resource, None)?
            }
        };
        let step = Step {
            schema,
            conversion: config.conversion,
        };
        Ok(conversion_step(step, ctx.phase))
    }

    fn undeployable(config: &Self::Config) -> Option<ConfigError> {
        if config.schema_location.unwrap_or_default() == SchemaLocation::Inline {
            return None;
        }
        if config.conversion == AvroConversion::JsonToAvro {
            let expected = "avro-to-json: only Avro data identifies its schema in a registry";
            return Some(ConfigError::new("conversion", "json-to-avro", expected));
        }
        let is_simple = config.serialization_format == Some(SerializationFormat::Simple);
        is_simple.then(|| {
            let expected = "confluent: the schema ID is in its header";
            ConfigError::new("serializationFormat", "simple", expected)
        })
    }
}

#[derive(Debug)]
struct Step {
    schema: DataSchema<Schema>,
    conversion: AvroConversion,
}

impl Conversion for Step {
    const FAILURE_KEY: &'static str = FAILURE_KEY;
    const FAILURE_MESSAGE: &'static str = "Unable to transform the Avro content";

    fn media_type(&self) -> &'static str {
        match self.conversion {
            AvroConversion::AvroToJson => "application/json",
            AvroConversion::JsonToAvro => "application/avro",
        }
    }

    async fn prepare(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<ConversionJob, String> {
        match self.conversion {
            AvroConversion::AvroToJson => {
                let schema = self.schema.for_input(&body, exchange, services).await?;
                let content = body.slice_ref(self.schema.content(&body)?);
                Ok(Box::new(move || {
                    let json = schema.to_json(&content, JsonForm::Avro);
                    json.map(String::into_bytes)
                        .map_err(|error| error.to_string())
                }))
            }
            AvroConversion::JsonToAvro => {
                let schema = self.schema.for_output(exchange, services).await?;
                let mut out = self.schema.header();
                Ok(Box::new(move || {
                    let value = serde_json::from_slice(&body).map_err(|error| error.to_string())?;
                    let written = schema.to_binary(&value, JsonForm::Avro, &mut out);
                    written.map_err(|error| error.to_string())?;
                    Ok(out)
                }))
            }
        }
    }
}

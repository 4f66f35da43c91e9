//! Compiles and runs the `avro-json` policy.

use bytes::Bytes;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, PolicyKind, Protection, Services,
};

use super::config::{AvroConversion, AvroJsonConfig, SchemaLocation, SerializationFormat};
use crate::{
    support::{
        avro::{JsonForm, Schema},
        half::WITH_MESSAGES,
        schema_registry::{SchemaError, framed},
    },
    transformation::{
        conversion::{Conversion, ConversionJob, conversion_step},
        data_schema::DataSchema,
    },
};

/// Error key for a body that does not match the schema.
pub const FAILURE_KEY: &str = "INVALID_AVRO_TRANSFORMATION";

/// The `avro-json` policy.
#[derive(Debug)]
pub struct AvroJson;

impl PolicyKind for AvroJson {
    const NAME: &'static str = "avro-json";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Support(unsupported)];
    type Config = AvroJsonConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let resource = config.resource_name.as_deref();
        let text = config.schema_definition.as_deref();
        let schema = match config.schema_location.unwrap_or_default() {
            SchemaLocation::Inline => {
                DataSchema::inline("schemaDefinition", text, config.serialization_format)?
            }
            SchemaLocation::SchemaRegistry => {
                DataSchema::registered("resourceName", resource, config.schema_id)?
                    .with_subject(config.subject.as_deref())
            }
        };
        let step = AvroJsonStep {
            schema,
            conversion: config.conversion,
        };
        Ok(conversion_step(step, ctx.phase))
    }
}

fn unsupported(config: &AvroJsonConfig) -> Option<ConfigError> {
    if config.schema_location.unwrap_or_default() == SchemaLocation::Inline {
        return None;
    }
    if config.conversion == AvroConversion::JsonToAvro
        && config.schema_id.is_some() == config.subject.is_some()
    {
        let found = if config.subject.is_some() {
            "both"
        } else {
            "nothing"
        };
        return Some(ConfigError::new(
            "subject",
            found,
            "either subject or schemaId, to choose the schema in the registry",
        ));
    }
    let is_simple = config.serialization_format == Some(SerializationFormat::Simple);
    is_simple.then(|| {
        let expected = "confluent: the schema ID is in its header";
        ConfigError::new("serializationFormat", "simple", expected)
    })
}

#[derive(Debug)]
struct AvroJsonStep {
    schema: DataSchema<Schema>,
    conversion: AvroConversion,
}

impl Conversion for AvroJsonStep {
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
    ) -> Result<ConversionJob, SchemaError> {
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
                let (schema, id) = self.schema.for_output(exchange, services).await?;
                let mut out = id.map(framed).unwrap_or_default();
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

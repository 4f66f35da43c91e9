//! Compiles and runs the `protobuf-json` policy.

use bytes::Bytes;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, PolicyKind, Protection, Services,
};

use super::{
    config::{
        InlineProtobuf, JsonOptions, ProtobufConversion, ProtobufJsonConfig, RegistryProtobuf,
        SchemaLocation, SerializationFormat,
    },
    schema::Schema,
};
use crate::{
    support::{half::WITH_MESSAGES, schema_registry::SchemaError},
    transformation::{
        conversion::{Conversion, ConversionJob, conversion_step},
        data_schema::DataSchema,
    },
};

/// Error key for a body that does not match the schema.
pub const FAILURE_KEY: &str = "INVALID_PROTOBUF_TRANSFORMATION";

/// The `protobuf-json` policy.
#[derive(Debug)]
pub struct ProtobufJson;

/// The schema settings for the configured direction, with their field names.
struct SchemaSettings {
    field: &'static str,
    location: SchemaLocation,
    inline: (&'static str, InlineProtobuf),
    registry: (&'static str, RegistryProtobuf),
}

impl SchemaSettings {
    fn from_config(config: &ProtobufJsonConfig) -> Self {
        match config.conversion {
            ProtobufConversion::ProtobufToJson => {
                let source = config.protobuf_in.clone().unwrap_or_default();
                Self {
                    field: "protobufIn",
                    location: source.schema_location.unwrap_or_default(),
                    inline: ("inlineIn", source.inline_in.unwrap_or_default()),
                    registry: (
                        "schemaRegistryIn",
                        source.schema_registry_in.unwrap_or_default(),
                    ),
                }
            }
            ProtobufConversion::JsonToProtobuf => {
                let target = config.protobuf_out.clone().unwrap_or_default();
                Self {
                    field: "protobufOut",
                    location: target.schema_location.unwrap_or_default(),
                    inline: ("inlineOut", target.inline_out.unwrap_or_default()),
                    registry: (
                        "schemaRegistryOut",
                        target.schema_registry_out.unwrap_or_default(),
                    ),
                }
            }
        }
    }

    fn field_path(&self, part: &str, name: &str) -> String {
        format!("{}.{part}.{name}", self.field)
    }
}

impl PolicyKind for ProtobufJson {
    const NAME: &'static str = "protobuf-json";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Support(unsupported)];
    type Config = ProtobufJsonConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let settings = SchemaSettings::from_config(&config);
        let schema = match settings.location {
            SchemaLocation::Inline => {
                let (part, inline) = &settings.inline;
                let path = settings.field_path(part, "schemaDefinition");
                let text = inline.schema_definition.as_deref();
                DataSchema::inline(path, text, inline.serialization_format)?
            }
            SchemaLocation::SchemaRegistry => {
                let (part, registry) = &settings.registry;
                let id = registry.id.as_ref().and_then(|id| id.value);
                let path = settings.field_path(part, "resourceName");
                let schema = DataSchema::registered(path, registry.resource_name.as_deref(), id)?;
                if id.is_none()
                    && registry.subject.is_none()
                    && config.conversion == ProtobufConversion::JsonToProtobuf
                {
                    let path = settings.field_path(part, "id.value");
                    return Err(ConfigError::new(
                        path,
                        "nothing",
                        "the id of a schema, or a subject",
                    ));
                }
                schema.with_subject(registry.subject.as_deref())
            }
        };
        let step = ProtobufJsonStep {
            schema,
            conversion: config.conversion,
            json: config.json,
        };
        Ok(conversion_step(step, ctx.phase))
    }
}

fn unsupported(config: &ProtobufJsonConfig) -> Option<ConfigError> {
    let settings = SchemaSettings::from_config(config);
    if settings.location == SchemaLocation::Inline {
        return None;
    }
    let (part, registry) = &settings.registry;
    if registry.serialization_format == Some(SerializationFormat::Simple) {
        let expected = "confluent: the schema ID is in its header";
        let path = settings.field_path(part, "serializationFormat");
        return Some(ConfigError::new(path, "simple", expected));
    }
    let origin = registry.id.as_ref()?.origin.as_deref()?;
    (!origin.is_empty() && origin != "inline").then(|| {
        let path = settings.field_path(part, "id.origin");
        ConfigError::new(path, origin, "inline")
    })
}

#[derive(Debug)]
struct ProtobufJsonStep {
    schema: DataSchema<Schema>,
    conversion: ProtobufConversion,
    json: JsonOptions,
}

impl Conversion for ProtobufJsonStep {
    const FAILURE_KEY: &'static str = FAILURE_KEY;
    const FAILURE_MESSAGE: &'static str = "Unable to transform the Protobuf content";

    fn media_type(&self) -> &'static str {
        match self.conversion {
            ProtobufConversion::ProtobufToJson => "application/json",
            ProtobufConversion::JsonToProtobuf => "application/x-protobuf",
        }
    }

    async fn prepare(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<ConversionJob, SchemaError> {
        match self.conversion {
            ProtobufConversion::ProtobufToJson => {
                let schema = self.schema.for_input(&body, exchange, services).await?;
                let (is_framed, options) = (self.schema.is_framed(), self.json);
                Ok(Box::new(move || schema.to_json(&body, is_framed, &options)))
            }
            ProtobufConversion::JsonToProtobuf => {
                let (schema, id) = self.schema.for_output(exchange, services).await?;
                Ok(Box::new(move || schema.to_data(&body, id)))
            }
        }
    }
}

//! Compiles and runs the `protobuf-json` policy.

use bytes::Bytes;
use tidegate_policy::{
    CompileContext, Compiled, ConfigError, Exchange, Phase, PolicyKind, Services,
};

use super::config::{
    InlineProtobuf, JsonOptions, ProtobufConversion, ProtobufJsonConfig, RegistryProtobuf,
    SchemaLocation, SerializationFormat,
};
use super::schema::Schema;
use crate::transformation::conversion::{Conversion, Making, converting};
use crate::transformation::data_schema::DataSchema;

/// Key of the failure when body and schema do not fit.
pub const FAILURE_KEY: &str = "INVALID_PROTOBUF_TRANSFORMATION";

/// The kind of policy.
#[derive(Debug)]
pub struct ProtobufJson;

/// The part of a configuration that its direction asks for, with the names of its members.
struct Asked {
    member: &'static str,
    location: SchemaLocation,
    inline: (&'static str, InlineProtobuf),
    registry: (&'static str, RegistryProtobuf),
}

impl Asked {
    fn by(config: &ProtobufJsonConfig) -> Self {
        match config.conversion {
            ProtobufConversion::ProtobufToJson => {
                let source = config.protobuf_in.clone().unwrap_or_default();
                Self {
                    member: "protobufIn",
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
                    member: "protobufOut",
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

    fn place(&self, part: &str, name: &str) -> String {
        format!("{}.{part}.{name}", self.member)
    }
}

impl PolicyKind for ProtobufJson {
    const NAME: &'static str = "protobuf-json";
    const PHASES: &'static [Phase] = &[Phase::Request, Phase::Response];
    type Config = ProtobufJsonConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let asked = Asked::by(&config);
        let schema = match asked.location {
            SchemaLocation::Inline => {
                let (part, inline) = &asked.inline;
                let place = asked.place(part, "schemaDefinition");
                let text = inline.schema_definition.as_deref();
                DataSchema::inline(place, text, inline.serialization_format)?
            }
            SchemaLocation::SchemaRegistry => {
                let (part, registry) = &asked.registry;
                let id = registry.id.as_ref().and_then(|id| id.value);
                let place = asked.place(part, "resourceName");
                let schema = DataSchema::registered(place, registry.resource_name.as_deref(), id)?;
                if id.is_none() && config.conversion == ProtobufConversion::JsonToProtobuf {
                    let place = asked.place(part, "id.value");
                    return Err(ConfigError::new(place, "nothing", "the id of a schema"));
                }
                schema
            }
        };
        let step = Step {
            schema,
            conversion: config.conversion,
            json: config.json,
        };
        Ok(converting(step, ctx.phase))
    }

    fn undeployable(config: &Self::Config) -> Option<ConfigError> {
        let asked = Asked::by(config);
        if asked.location == SchemaLocation::Inline {
            return None;
        }
        let (part, registry) = &asked.registry;
        if registry.serialization_format == Some(SerializationFormat::Simple) {
            let expected = "confluent: the id of the schema stands in its header";
            let place = asked.place(part, "serializationFormat");
            return Some(ConfigError::new(place, "simple", expected));
        }
        let origin = registry.id.as_ref()?.origin.as_deref()?;
        (!origin.is_empty() && origin != "inline").then(|| {
            let place = asked.place(part, "id.origin");
            ConfigError::new(place, origin, "inline")
        })
    }
}

#[derive(Debug)]
struct Step {
    schema: DataSchema<Schema>,
    conversion: ProtobufConversion,
    json: JsonOptions,
}

impl Conversion for Step {
    const FAILURE_KEY: &'static str = FAILURE_KEY;
    const FAILURE_MESSAGE: &'static str = "Unable to transform the Protobuf content";

    fn media_type(&self) -> &'static str {
        match self.conversion {
            ProtobufConversion::ProtobufToJson => "application/json",
            ProtobufConversion::JsonToProtobuf => "application/x-protobuf",
        }
    }

    async fn making(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<Making, String> {
        match self.conversion {
            ProtobufConversion::ProtobufToJson => {
                let schema = self.schema.of(&body, exchange, services).await?;
                let (is_framed, options) = (self.schema.is_framed(), self.json);
                Ok(Box::new(move || schema.to_json(&body, is_framed, &options)))
            }
            ProtobufConversion::JsonToProtobuf => {
                let schema = self.schema.of_made(exchange, services).await?;
                let id = self.schema.header_id();
                Ok(Box::new(move || schema.to_data(&body, id)))
            }
        }
    }
}

//! Compiles and runs the `avro-protobuf` policy.

use bytes::Bytes;
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    Exchange, PolicyKind, Protection, Services,
};

use super::config::{
    AvroProtobufConfig, AvroProtobufConversion, SchemaConfig, SchemaLocation, SerializationFormat,
};
use crate::{
    support::{
        avro,
        avro::JsonForm,
        half::WITH_MESSAGES,
        schema_registry::{RegisteredSchema, SchemaError, framed},
    },
    transformation::{
        conversion::{Conversion, ConversionJob, conversion_step},
        data_schema::DataSchema,
        protobuf_json,
        protobuf_json::{FAILURE_KEY, JsonOptions},
    },
};

/// Avro needs every field, under its name in the schema.
const ALL_FIELDS: JsonOptions = JsonOptions {
    including_default_value_fields: true,
    preserving_proto_field_names: true,
    sorting_map_keys: false,
    omitting_insignificant_whitespace: true,
};

/// The `avro-protobuf` policy.
#[derive(Debug)]
pub struct AvroProtobuf;

impl PolicyKind for AvroProtobuf {
    const NAME: &'static str = "avro-protobuf";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: WITH_MESSAGES,
        body: BodyUse::Reads,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Support(unsupported)];
    type Config = AvroProtobufConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let outputs_protobuf = config.conversion == AvroProtobufConversion::AvroToProtobuf;
        let step = AvroProtobufStep {
            avro: schema(&config.avro, "avro", !outputs_protobuf)?,
            protobuf: schema(&config.protobuf, "protobuf", outputs_protobuf)?,
            conversion: config.conversion,
        };
        Ok(conversion_step(step, ctx.phase))
    }
}

fn unsupported(config: &AvroProtobufConfig) -> Option<ConfigError> {
    let sides = [("avro", &config.avro), ("protobuf", &config.protobuf)];
    sides.into_iter().find_map(|(field, side)| {
        let registry = side.schema_registry_config.as_ref();
        let registry = registry.filter(|_| side.location() == SchemaLocation::SchemaRegistry)?;
        if registry.serialization_format == Some(SerializationFormat::Simple) {
            let path = format!("{field}.schemaRegistryConfig.serializationFormat");
            let expected = "confluent: the schema ID is in its header";
            return Some(ConfigError::new(path, "simple", expected));
        }
        let origin = registry
            .schema_id_config
            .as_ref()?
            .schema_id_location
            .as_deref()?;
        (!origin.is_empty() && origin != "inline").then(|| {
            let path = format!("{field}.schemaRegistryConfig.schemaIdConfig.schemaIdLocation");
            ConfigError::new(path, origin, "inline")
        })
    })
}

/// Compiles the schema configured in `field`. `is_output` is set for the conversion's target
/// format.
fn schema<S: RegisteredSchema>(
    config: &SchemaConfig,
    field: &str,
    is_output: bool,
) -> Result<DataSchema<S>, ConfigError> {
    if config.location() == SchemaLocation::Inline {
        let inline = config.inline_config.clone().unwrap_or_default();
        let path = format!("{field}.inlineConfig.schemaDefinition");
        let text = inline.schema_definition.as_deref();
        return DataSchema::inline(path, text, inline.serialization_format);
    }
    let registry = config.schema_registry_config.clone().unwrap_or_default();
    let path = format!("{field}.schemaRegistryConfig");
    let id = registry
        .schema_id_config
        .and_then(|config| config.schema_id);
    let resource = registry.resource_name.as_deref();
    let schema = DataSchema::registered(format!("{path}.resourceName"), resource, id)?;
    if is_output && id.is_none() {
        let path = format!("{path}.schemaIdConfig.schemaId");
        return Err(ConfigError::new(path, "nothing", "the id of a schema"));
    }
    Ok(schema)
}

#[derive(Debug)]
struct AvroProtobufStep {
    avro: DataSchema<avro::Schema>,
    protobuf: DataSchema<protobuf_json::Schema>,
    conversion: AvroProtobufConversion,
}

impl Conversion for AvroProtobufStep {
    const FAILURE_KEY: &'static str = FAILURE_KEY;
    const FAILURE_MESSAGE: &'static str = "Unable to transform the content";

    fn media_type(&self) -> &'static str {
        match self.conversion {
            AvroProtobufConversion::AvroToProtobuf => "application/x-protobuf",
            AvroProtobufConversion::ProtobufToAvro => "application/avro",
        }
    }

    async fn prepare(
        &self,
        body: Bytes,
        exchange: &Exchange,
        services: &Services,
    ) -> Result<ConversionJob, SchemaError> {
        let (avro, protobuf) = (&self.avro, &self.protobuf);
        match self.conversion {
            AvroProtobufConversion::AvroToProtobuf => {
                let from = avro.for_input(&body, exchange, services).await?;
                let (to, id) = protobuf.for_output(exchange, services).await?;
                let content = body.slice_ref(avro.content(&body)?);

                Ok(Box::new(move || {
                    let json = from.to_json(&content, JsonForm::Protobuf);
                    let json = json.map_err(|error| error.to_string())?;
                    to.to_data(json.as_bytes(), id)
                }))
            }
            AvroProtobufConversion::ProtobufToAvro => {
                let from = protobuf.for_input(&body, exchange, services).await?;
                let (to, id) = avro.for_output(exchange, services).await?;
                let is_framed = protobuf.is_framed();
                let mut out = id.map(framed).unwrap_or_default();
                Ok(Box::new(move || {
                    let json = from.to_json(&body, is_framed, &ALL_FIELDS)?;
                    let json = serde_json::from_slice(&json).map_err(|error| error.to_string())?;
                    let written = to.to_binary(&json, JsonForm::Protobuf, &mut out);
                    written.map_err(|error| error.to_string())?;
                    Ok(out)
                }))
            }
        }
    }
}

//! Compiles and runs the `kafka-schema-validation` policy.

use tidegate_expression::Scope as _;
use tidegate_policy::{
    ApiTypes, BodyUse, BoxFuture, CallerUse, Check, CompileContext, Compiled, ConfigError, Content,
    Declaration, KafkaConnection, KafkaRecord, KafkaVerdict, Phase, PolicyKind, Protection,
    Services,
};

use super::{
    config::KafkaSchemaValidationConfig,
    registered::{RegistryCache, SchemaLookup},
    schema::Schema,
};
use crate::{
    kafka::support::{NamePattern, RecordStep, record_policy},
    support::schema_registry::unframed,
    transformation::avro_json::SerializationFormat,
};

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaSchemaValidation;

impl PolicyKind for KafkaSchemaValidation {
    const NAME: &'static str = "kafka-schema-validation";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::MessageRequest, Phase::MessageResponse],
        body: BodyUse::Streams,
        protection: Protection::Validation,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = KafkaSchemaValidationConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let topics = config.topics.iter().enumerate();
        let topics = topics
            .map(|(index, topic)| NamePattern::topic(topic, || format!("topics[{index}]")))
            .collect::<Result<_, _>>()?;
        let skips = config.skip_invalid.unwrap_or(false) && ctx.phase == Phase::MessageResponse;
        Ok(record_policy(Validation {
            topics,
            schemas: Schemas::new(&config)?,
            skips_invalid: skips,
        }))
    }
}

/// Where the schema of a record comes from.
#[derive(Debug)]
enum Schemas {
    Inline { schema: Schema, is_framed: bool },
    Registered(RegistryCache),
}

/// Why a value fails validation.
enum ValidationError {
    /// The value does not conform, for this reason. The text contains nothing of the value.
    Invalid(String),
    /// The schema is unusable, so the value cannot be validated.
    Unusable(String),
    /// Its schema has to be fetched.
    SchemaNotCached,
}

impl Schemas {
    fn new(config: &KafkaSchemaValidationConfig) -> Result<Self, ConfigError> {
        let format = config.serialization_format;
        match (config.schema.as_deref(), config.resource_name.as_deref()) {
            (Some(_), None) if config.subject_name_strategy.is_some() => {
                let expected = "nothing: only schemas of a registry have subjects";
                Err(ConfigError::new("subjectNameStrategy", "one", expected))
            }
            (Some(text), None) => Ok(Self::Inline {
                schema: Schema::new(text, config.format.unwrap_or_default(), &[])?,
                is_framed: format == Some(SerializationFormat::Confluent),
            }),
            (None, Some(_)) if format == Some(SerializationFormat::Simple) => {
                let expected = "confluent: the schema ID is in its header";
                Err(ConfigError::new("serializationFormat", "simple", expected))
            }
            (None, Some(name)) if !name.trim().is_empty() => {
                let has_subjects = config.subject_name_strategy.is_some();
                Ok(Self::Registered(RegistryCache::new(name, has_subjects)))
            }
            (Some(_), Some(_)) => {
                let expected = "no schema of its own beside resourceName";
                Err(ConfigError::new("schema", "one", expected))
            }
            (None, _) => {
                let expected = "a schema as text, or resourceName";
                Err(ConfigError::new("schema", "nothing", expected))
            }
        }
    }

    /// Checks the value of a record in `topic`.
    fn check(&self, value: &Content, topic: &str, now_ms: u64) -> Result<(), ValidationError> {
        let registered = match self {
            Self::Inline { schema, is_framed } => {
                return schema
                    .check(value, *is_framed)
                    .map_err(ValidationError::Invalid);
            }
            Self::Registered(registered) => registered,
        };
        let bytes = value.bytes().map_or(&[][..], |bytes| bytes);
        let (id, _) = unframed(bytes).map_err(ValidationError::Invalid)?;
        match registered.find(id, topic, now_ms) {
            Some(SchemaLookup::Schema(schema)) => {
                schema.check(value, true).map_err(ValidationError::Invalid)
            }
            Some(SchemaLookup::OtherTopic) => Err(ValidationError::Invalid(format!(
                "schema {id} does not belong to {topic}"
            ))),
            Some(SchemaLookup::NotFound) => {
                Err(ValidationError::Invalid(format!("there is no schema {id}")))
            }
            Some(SchemaLookup::Unusable(reason)) => {
                Err(ValidationError::Unusable(format!("schema {id}: {reason}")))
            }
            None => Err(ValidationError::SchemaNotCached),
        }
    }
}

#[derive(Debug)]
struct Validation {
    topics: Box<[NamePattern]>,
    schemas: Schemas,
    skips_invalid: bool,
}

impl RecordStep for Validation {
    fn apply(&self, record: &mut KafkaRecord, connection: &KafkaConnection) -> KafkaVerdict {
        let mut topics = self.topics.iter();
        let applies =
            self.topics.is_empty() || topics.any(|topic| topic.rest(&record.topic).is_some());
        // A record without a value is a tombstone.
        if !applies || record.value.bytes().is_none() {
            return KafkaVerdict::Keep;
        }
        let now_ms = connection.time_and_random().now_ms();
        match self.schemas.check(&record.value, &record.topic, now_ms) {
            Ok(()) => KafkaVerdict::Keep,
            Err(ValidationError::SchemaNotCached) => KafkaVerdict::Undecided,
            Err(ValidationError::Invalid(_reason)) if self.skips_invalid => KafkaVerdict::Drop,
            Err(ValidationError::Invalid(reason) | ValidationError::Unusable(reason)) => {
                KafkaVerdict::Reject(format!("a record does not follow its schema: {reason}"))
            }
        }
    }

    fn prepare<'a>(
        &'a self,
        connection: &'a KafkaConnection,
        services: &'a Services,
    ) -> BoxFuture<'a, ()> {
        match &self.schemas {
            Schemas::Inline { .. } => Box::pin(std::future::ready(())),
            Schemas::Registered(registered) => {
                Box::pin(registered.fetch(&connection.api, services))
            }
        }
    }
}

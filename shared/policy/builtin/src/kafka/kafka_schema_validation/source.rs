//! Finds the schema that a record must follow.

use std::sync::Arc;

use tidegate_policy::{ConfigError, KafkaConnection};

use super::config::{KafkaSchemaValidationConfig, SubjectNameStrategy, SubjectTopic};
use crate::{
    kafka::schemas::{self, DecodeError, Frame, Schema},
    support::schema_id::SchemaId,
    transformation::avro_json::SerializationFormat,
};

/// Where the schema of a record comes from.
#[derive(Debug)]
pub(super) enum SchemaSource {
    Inline { schema: Schema, is_framed: bool },
    Registered(Registered),
}

impl SchemaSource {
    pub(super) fn new(config: &KafkaSchemaValidationConfig) -> Result<Self, ConfigError> {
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
            (None, Some(name)) if !name.trim().is_empty() => Ok(Self::Registered(Registered {
                resource: name.to_owned(),
                strategy: config.subject_name_strategy,
                topic: config.subject_topic.unwrap_or(SubjectTopic::Client),
            })),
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

    /// Validates a key or a value; see [`Schema::violation`].
    pub(super) fn violation(
        &self,
        mut frame: Frame<'_>,
        connection: &KafkaConnection,
    ) -> Result<Option<String>, DecodeError> {
        match self {
            Self::Inline { schema, is_framed } => {
                if *is_framed {
                    required_id(&mut frame)?;
                }
                schema.violation(&frame)
            }
            Self::Registered(registered) => {
                registered.schema(&mut frame, connection)?.violation(&frame)
            }
        }
    }
}

/// The schemas of a registry that records may use.
#[derive(Debug)]
pub(super) struct Registered {
    resource: String,
    strategy: Option<SubjectNameStrategy>,
    topic: SubjectTopic,
}

impl Registered {
    fn schema(
        &self,
        frame: &mut Frame<'_>,
        connection: &KafkaConnection,
    ) -> Result<Arc<Schema>, DecodeError> {
        let (id, record) = (required_id(frame)?, frame.record);
        let registry = schemas::registry(&self.resource, connection)?;
        let schema = registry.schema(id, record, connection)?;
        let topic = match self.topic {
            SubjectTopic::Client => &record.topic,
            SubjectTopic::Broker => &record.broker_topic,
        };
        let subject = match self.strategy {
            None => return Ok(schema),
            Some(SubjectNameStrategy::Topic) => format!("{topic}-{}", frame.part.name()),
            Some(SubjectNameStrategy::Record) => schema.record_name(frame)?,
            Some(SubjectNameStrategy::TopicRecord) => {
                format!("{topic}-{}", schema.record_name(frame)?)
            }
        };
        match registry.check_subject(id, subject, record, connection) {
            // The client gets the reason, and must not learn the broker's name of the topic.
            Err(DecodeError::Invalid(_)) if *topic != record.topic => Err(DecodeError::Invalid(
                format!("schema {id} does not belong to {}", record.topic),
            )),
            checked => checked.map(|()| schema),
        }
    }
}

fn required_id(frame: &mut Frame<'_>) -> Result<SchemaId, DecodeError> {
    let missing = || DecodeError::Invalid("it has no schema ID in a prefix or a header".to_owned());
    frame.take_id()?.ok_or_else(missing)
}

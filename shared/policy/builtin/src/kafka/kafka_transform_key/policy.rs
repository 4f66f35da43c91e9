//! Compiles and runs the `kafka-transform-key` policy.

use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    KafkaConnection, KafkaRecord, KafkaVerdict, Phase, PolicyKind, Protection,
};

use super::config::KafkaTransformKeyConfig;
use crate::kafka::support::{
    ReadError, RecordStep, RecordTemplate, Rendered, record_policy, warn_of_growth,
};

/// The header in which Confluent's serializers name the schema of a key.
const KEY_SCHEMA_HEADER: &str = "__key_schema_id";

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaTransformKey;

impl PolicyKind for KafkaTransformKey {
    const NAME: &'static str = "kafka-transform-key";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::MessageRequest, Phase::MessageResponse],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] =
        &[Check::Placement(|config, placement, report| {
            if config
                .key
                .as_ref()
                .is_some_and(|key| !key.trim().is_empty())
            {
                warn_of_growth("configuration.key", placement, report);
            }
        })];
    type Config = KafkaTransformKeyConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let key = config.key.as_deref().filter(|key| !key.trim().is_empty());
        Ok(record_policy(Key {
            template: key
                .map(|key| RecordTemplate::compile(Self::NAME, "key".to_owned(), key))
                .transpose()?,
            may_be_missing: config.set_unresolved_keys_to_null.unwrap_or(false),
        }))
    }
}

#[derive(Debug)]
struct Key {
    template: Option<RecordTemplate>,
    may_be_missing: bool,
}

impl RecordStep for Key {
    fn apply(&self, record: &mut KafkaRecord, connection: &KafkaConnection) -> KafkaVerdict {
        let Some(template) = &self.template else {
            return KafkaVerdict::Keep;
        };
        let key = match template.render(record, connection) {
            Ok(Rendered::Complete(key)) => Ok(key),
            Ok(Rendered::Partial(key)) => {
                ReadError::Null.mark(record, KafkaTransformKey::NAME, "key");
                Ok(key)
            }
            // With one key for all such records, compaction would delete all but the last.
            Ok(Rendered::WithoutRecord {
                has_null_key: true, ..
            }) => return KafkaVerdict::Keep,
            // A fetched record is not compacted, and its rejection would stop the consumer.
            Ok(Rendered::WithoutRecord { bytes, .. }) if record.offset.is_some() => {
                ReadError::Null.mark(record, KafkaTransformKey::NAME, "key");
                Ok(bytes)
            }
            Ok(Rendered::WithoutRecord { .. } | Rendered::Null) => {
                ReadError::Null.mark(record, KafkaTransformKey::NAME, "key");
                Err(ReadError::Null)
            }
            Err(error) => Err(error),
        };
        let key = match key {
            Ok(key) => Some(key),
            Err(error) if error.is_pending() => return KafkaVerdict::Undecided,
            Err(error) if error.is_inexact() && record.offset.is_some() => None,
            Err(_marked) if self.may_be_missing => None,
            Err(error) => return KafkaVerdict::Reject(format!("no key for the record: {error}")),
        };
        if key == record.key {
            return KafkaVerdict::Keep;
        }
        record.key = key;
        record
            .headers
            .retain(|header| header.name != KEY_SCHEMA_HEADER);
        KafkaVerdict::Change
    }
}

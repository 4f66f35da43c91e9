//! Compiles and runs the `kafka-transform-key` policy.

use bytes::Bytes;
use tidegate_expression::{Template, Value};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    KafkaConnection, KafkaRecord, KafkaVerdict, Phase, PolicyKind, Protection,
};

use super::config::KafkaTransformKeyConfig;
use crate::kafka::support::{Message, RecordStep, record_policy};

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
    const CHECKS: &'static [Check<Self::Config>] = &[];
    type Config = KafkaTransformKeyConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let key = config.key.as_deref().filter(|key| !key.trim().is_empty());
        Ok(record_policy(Key {
            template: key
                .map(|key| ConfigError::template("key", key))
                .transpose()?,
            may_be_missing: config.set_unresolved_keys_to_null.unwrap_or(false),
        }))
    }
}

#[derive(Debug)]
struct Key {
    template: Option<Template>,
    may_be_missing: bool,
}

impl RecordStep for Key {
    fn apply(&self, record: &mut KafkaRecord, connection: &KafkaConnection) -> KafkaVerdict {
        let Some(template) = &self.template else {
            return KafkaVerdict::Keep;
        };
        let key = template.evaluate(&Message { record, connection });
        let key = key.map_err(|error| error.to_string());
        record.key = match key.and_then(|key| bytes(&key).ok_or_else(|| "it is null".to_owned())) {
            Ok(key) => Some(key),
            Err(_reason) if self.may_be_missing => None,
            Err(reason) => return KafkaVerdict::Reject(format!("no key for the record: {reason}")),
        };
        KafkaVerdict::Change
    }
}

/// Converts a value to record bytes; `None` for null.
fn bytes(value: &Value) -> Option<Bytes> {
    if let Value::Object(object) = value
        && let Some(bytes) = object.as_bytes()
    {
        return Some(Bytes::copy_from_slice(bytes));
    }
    let text = value.to_text()?;
    Some(Bytes::copy_from_slice(text.as_bytes()))
}

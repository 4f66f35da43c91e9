//! Compiles and runs the `kafka-transform-headers` policy.

use std::slice;

use bytes::Bytes;
use tidegate_expression::Condition;
use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{
    ApiTypes, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError, Declaration,
    KafkaConnection, KafkaHeader, KafkaRecord, KafkaVerdict, Phase, Placement, PolicyKind,
    Protection, StepReport,
};

use super::config::{KafkaTransformHeadersConfig, RecordHeaderConfig};
use crate::kafka::support::{
    ReadError, RecordStep, RecordTemplate, Rendered, record_policy, warn_of_growth,
};
use crate::support::caller_value::CallerValue;

/// A whitelist keeps these, because a record cannot be decoded without them.
const SCHEMA_HEADERS: [&[u8]; 2] = [b"__key_schema_id", b"__value_schema_id"];

/// The kind of policy.
#[derive(Debug)]
pub struct KafkaTransformHeaders;

impl PolicyKind for KafkaTransformHeaders {
    const NAME: &'static str = "kafka-transform-headers";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Kafka,
        phases: &[Phase::MessageRequest, Phase::MessageResponse],
        body: BodyUse::Streams,
        protection: Protection::None,
        caller: CallerUse::None,
    };
    const CHECKS: &'static [Check<Self::Config>] =
        &[Check::Placement(|config, placement, report| {
            check_record_headers(config, &[], placement, report);
        })];
    type Config = KafkaTransformHeadersConfig;

    fn compile(config: Self::Config, ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        compile_record_headers(Self::NAME, &config, &[], ctx.phase)
    }
}

/// Compiles a step of `policy`, which adds the `appended` headers after it has set the others.
pub(super) fn compile_record_headers(
    policy: &'static str,
    config: &KafkaTransformHeadersConfig,
    appended: &[RecordHeaderConfig],
    phase: Phase,
) -> Result<Compiled, ConfigError> {
    let mut set = Vec::new();
    for (list, headers, replaces) in [
        ("addHeaders", config.add_headers.as_slice(), true),
        ("appendHeaders", appended, false),
    ] {
        for (index, header) in headers.iter().enumerate() {
            let path = format!("{list}[{index}]");
            let name = name(&header.name, || format!("{path}.name"))?;
            let value = RecordTemplate::compile(policy, format!("{path}.value"), &header.value)?;
            let caller_value = CallerValue::of(value.template(), &header.value);
            set.push(SetHeader {
                name,
                value,
                replaces,
                caller_value,
            });
        }
    }
    Ok(record_policy(Transformation {
        set: set.into(),
        is_publishing: phase == Phase::MessageRequest,
        keep: names(&config.whitelist_headers, "whitelistHeaders")?,
        remove: names(&config.remove_headers, "removeHeaders")?,
    }))
}

/// Warns of larger batches and lost schema IDs.
pub(super) fn check_record_headers(
    config: &KafkaTransformHeadersConfig,
    appended: &[RecordHeaderConfig],
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    if !config.add_headers.is_empty() {
        warn_of_growth("configuration.addHeaders", placement, report);
    } else if !appended.is_empty() {
        warn_of_growth("configuration.appendHeaders", placement, report);
    }
    report.notices.extend(lost_schema_ids(config));
}

/// Warns of each entry that replaces or removes a schema ID.
fn lost_schema_ids(config: &KafkaTransformHeadersConfig) -> impl Iterator<Item = Notice> {
    let set = config
        .add_headers
        .iter()
        .map(|header| ("addHeaders", &header.name));
    let removed = config
        .remove_headers
        .iter()
        .map(|name| ("removeHeaders", name));
    set.enumerate()
        .chain(removed.enumerate())
        .filter(|(_, (_, name))| SCHEMA_HEADERS.contains(&name.trim().as_bytes()))
        .map(|(index, (field, name))| {
            let message =
                format!("consumers and later steps cannot decode a record without its own {name}");
            Notice::new(
                NoticeCode::SchemaIdLost,
                format!("configuration.{field}[{index}]"),
                message,
            )
        })
}

fn names(names: &[String], path: &str) -> Result<Box<[Bytes]>, ConfigError> {
    let names = names.iter().enumerate();
    names
        .map(|(index, text)| name(text, || format!("{path}[{index}]")))
        .collect()
}

fn name(text: &str, path: impl Fn() -> String) -> Result<Bytes, ConfigError> {
    match text.trim() {
        "" => Err(ConfigError::new(
            path(),
            format!("{text:?}"),
            "the name of a header",
        )),
        name => Ok(Bytes::copy_from_slice(name.as_bytes())),
    }
}

#[derive(Debug)]
struct SetHeader {
    name: Bytes,
    value: RecordTemplate,
    /// Whether it replaces the headers of that name.
    replaces: bool,
    caller_value: CallerValue,
}

#[derive(Debug)]
struct Transformation {
    set: Box<[SetHeader]>,
    is_publishing: bool,
    keep: Box<[Bytes]>,
    remove: Box<[Bytes]>,
}

impl RecordStep for Transformation {
    fn reserved_headers(&self, condition: &Condition) -> Vec<Bytes> {
        self.set
            .iter()
            .filter(|header| self.is_publishing && header.caller_value.is_reserved(condition))
            .map(|header| header.name.clone())
            .collect()
    }

    /// Each value sees the headers set before it.
    fn apply(&self, record: &mut KafkaRecord, connection: &KafkaConnection) -> KafkaVerdict {
        let mut is_changed = false;
        for entry in &self.set {
            let name = &entry.name;
            let names_producer = self.is_publishing && entry.caller_value != CallerValue::None;
            let value = match entry.value.render(record, connection) {
                Ok(Rendered::Null(_)) => {
                    if entry.replaces || names_producer {
                        let verdict = record.remove_received_headers(slice::from_ref(name));
                        is_changed |= verdict == KafkaVerdict::Change;
                    }
                    continue;
                }
                Ok(
                    Rendered::Complete(bytes)
                    | Rendered::Partial(bytes, _)
                    | Rendered::WithoutKey(bytes),
                ) => Some(bytes),
                Err(error) if error.is_pending() => return KafkaVerdict::Undecided,
                // A rejection would stop the consumer. The stored header must still be replaced.
                Err(ReadError::NotText | ReadError::Rounded) if record.offset.is_some() => None,
                Err(error) => {
                    let name = String::from_utf8_lossy(name);
                    return KafkaVerdict::Reject(format!(
                        "no value for the header {name}: {error}"
                    ));
                }
            };
            if entry.replaces {
                record.headers.retain(|header| header.name != *name);
            } else if names_producer {
                record.remove_received_headers(slice::from_ref(name));
            }
            record.write_header(KafkaHeader {
                name: name.clone(),
                value,
            });
            is_changed = true;
        }
        let before = record.headers.len();
        record.headers.retain(|header| {
            (self.keep.is_empty()
                || self.keep.contains(&header.name)
                || SCHEMA_HEADERS.contains(&&*header.name))
                && !self.remove.contains(&header.name)
        });
        if is_changed || record.headers.len() != before {
            KafkaVerdict::Change
        } else {
            KafkaVerdict::Keep
        }
    }
}

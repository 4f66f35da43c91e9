//! Static methods of classes that have no table of their own.

use super::{
    member::{Static, constant, pure, time_and_random},
    printf,
};
use crate::{
    error::EvalErrorKind,
    methods::{
        arguments::{any, bounded, text},
        charset::Charset,
        entry::ValueResult,
    },
    scope::TimeAndRandom,
    value::{ListStyle, Text, Value},
};

pub(super) const OTHERS: &[Static] = &[
    pure("String", "valueOf", 1..=1, |args| {
        bounded(any(args, 0).java_text(ListStyle::Java))
    }),
    pure("String", "new", 0..=2, |args| {
        let (charset, source) = (Charset::argument(args, 1)?, any(args, 0));
        match &source {
            Value::Object(object) if let Some(bytes) = object.as_bytes() => {
                bounded(charset.decode(bytes))
            }
            _ => Ok(source.to_text().unwrap_or_default().into()),
        }
    }),
    pure("String", "format", 1..=255, printf::format_static),
    pure("String", "join", 2..=255, join),
    pure("Boolean", "parseBoolean", 1..=1, parse_boolean),
    pure("Boolean", "valueOf", 1..=1, parse_boolean),
    constant("Boolean", "TRUE", |_args| Ok(true.into())),
    constant("Boolean", "FALSE", |_args| Ok(false.into())),
    time_and_random("System", "currentTimeMillis", |time_and_random| {
        time_and_random.now_ms().into()
    }),
    time_and_random("System", "nanoTime", |time_and_random| {
        time_and_random.nanos().into()
    }),
    time_and_random("UUID", "randomUUID", random_uuid),
];

/// Implements `toString()` for a `#jsonPath` result.
pub(crate) fn json_to_string(args: &[Value]) -> ValueResult {
    match any(args, 0) {
        Value::Null => Err(EvalErrorKind::NullTarget {
            what: "method 'toString'".to_owned(),
        }),
        found => bounded(found.java_text(ListStyle::Json)),
    }
}

fn parse_boolean(args: &[Value]) -> ValueResult {
    let text = any(args, 0).to_text().unwrap_or_default();
    Ok(text.eq_ignore_ascii_case("true").into())
}

/// `join(separator, list)` or `join(separator, a, b, …)`
fn join(args: &[Value]) -> ValueResult {
    let separator = text(args, 0)?;
    let parts: Vec<Text> = match args.get(1) {
        Some(Value::List(items)) if args.len() == 2 => items.iter().map(or_null).collect(),
        _ => args[1..].iter().map(or_null).collect(),
    };
    bounded(parts.join(separator.as_str()))
}

pub(super) fn or_null(value: &Value) -> Text {
    value.to_text().unwrap_or(Text::constant("null"))
}

/// Formats 122 random bits as a version 4 UUID (RFC 9562 §5.4).
fn random_uuid(time_and_random: &dyn TimeAndRandom) -> Value {
    let (high, low) = (time_and_random.random(), time_and_random.random());
    let high = (high & !0xF000) | 0x4000;
    let low = (low & 0x3FFF_FFFF_FFFF_FFFF) | 0x8000_0000_0000_0000;
    Value::from(format!(
        "{:08x}-{:04x}-{:04x}-{:04x}-{:012x}",
        high >> 32,
        (high >> 16) & 0xFFFF,
        high & 0xFFFF,
        low >> 48,
        low & 0xFFFF_FFFF_FFFF
    ))
}

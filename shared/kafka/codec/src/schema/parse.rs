//! Parses the message table; its header documents the format.

use bytes::Bytes;

use super::{
    Direction, Embedded,
    layout::{Field, FieldRole, Layout, Shape},
    table::Name,
};
use crate::{ApiKey, Text, value::Value};

/// A message in all its versions.
#[derive(Debug)]
pub(super) struct Message {
    pub(super) name: Name,
    pub(super) versions: Versions,
    flexible: Option<Versions>,
    fields: Vec<Declared>,
}

/// An inclusive version range.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Versions {
    pub(super) first: i16,
    pub(super) last: i16,
}

#[derive(Debug)]
struct Declared {
    name: &'static str,
    kind: &'static str,
    versions: Versions,
    nullable: Option<Versions>,
    tag: Option<u32>,
    default: &'static str,
    role: Option<FieldRole>,
    fields: Vec<Declared>,
}

impl Versions {
    fn parse(text: &str) -> Option<Self> {
        let (first, last) = match (text.strip_suffix('+'), text.split_once('-')) {
            (Some(first), _) => (first.parse().ok()?, i16::MAX),
            (None, Some((first, last))) => (first.parse().ok()?, last.parse().ok()?),
            (None, None) => (text.parse().ok()?, text.parse().ok()?),
        };
        Some(Self { first, last })
    }

    fn has(self, version: i16) -> bool {
        (self.first..=self.last).contains(&version)
    }

    pub(super) fn iter(self) -> impl Iterator<Item = i16> {
        self.first..=self.last
    }
}

/// The messages of a table, or the line that cannot be read.
pub(super) fn parse(text: &'static str) -> Result<Vec<Message>, &'static str> {
    let mut messages: Vec<Message> = Vec::new();
    for line in text.lines() {
        let content = line.trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let depth = (line.len() - content.len()) / 2;
        let read = if depth == 0 {
            message(content).map(|message| messages.push(message))
        } else {
            let declared = declared(content);
            declared.and_then(|declared| {
                let mut fields = &mut messages.last_mut()?.fields;
                for _ in 1..depth {
                    fields = &mut fields.last_mut()?.fields;
                }
                fields.push(declared);
                Some(())
            })
        };
        read.ok_or(line)?;
    }
    Ok(messages)
}

fn message(line: &'static str) -> Option<Message> {
    let mut words = line.split(' ');
    let (kind, key, name) = (words.next()?, words.next()?, words.next()?);
    let key = || key.parse().ok().map(ApiKey);
    let name = match (kind, name) {
        ("request", _) => Name::Message(Direction::Request, key()?),
        ("response", _) => Name::Message(Direction::Response, key()?),
        ("data", "ConsumerProtocolSubscription") => Name::Embedded(Embedded::Subscription),
        ("data", "ConsumerProtocolAssignment") => Name::Embedded(Embedded::Assignment),
        _ => return None,
    };
    let versions = Versions::parse(words.next()?)?;
    let flexible = match words.next() {
        Some("flexible") => Some(Versions::parse(words.next()?)?),
        _ => None,
    };
    Some(Message {
        name,
        versions,
        flexible,
        fields: Vec::new(),
    })
}

fn declared(line: &'static str) -> Option<Declared> {
    let mut words = line.split(' ');
    let mut declared = Declared {
        name: words.next()?,
        kind: words.next()?,
        versions: Versions::parse(words.next()?)?,
        nullable: None,
        tag: None,
        default: "",
        role: None,
        fields: Vec::new(),
    };
    for word in words {
        if let Some(versions) = word.strip_prefix("null=") {
            declared.nullable = Some(Versions::parse(versions)?);
        } else if let Some(tag) = word.strip_prefix("tag=") {
            declared.tag = Some(tag.parse().ok()?);
        } else if let Some(default) = word.strip_prefix('=') {
            declared.default = default;
        } else {
            declared.role = Some(FieldRole::parse(word.strip_prefix('@')?)?);
        }
    }
    Some(declared)
}

impl Message {
    pub(super) fn layout(&self, version: i16) -> Layout {
        let is_flexible = self.flexible.is_some_and(|flexible| flexible.has(version));
        layout(&self.fields, version, is_flexible)
    }
}

fn layout(fields: &[Declared], version: i16, is_flexible: bool) -> Layout {
    let present = fields.iter().filter(|field| field.versions.has(version));
    let fields = present.map(|field| {
        let inner = || layout(&field.fields, version, is_flexible);
        let shape = match field.kind {
            "bool" => Shape::Bool,
            "i8" => Shape::Int8,
            "i16" => Shape::Int16,
            "u16" => Shape::Uint16,
            "i32" => Shape::Int32,
            "i64" => Shape::Int64,
            "f64" => Shape::Float64,
            "uuid" => Shape::Uuid,
            "string" => Shape::Text,
            "bytes" => Shape::Bytes,
            "records" => Shape::Records,
            "[]string" => Shape::Texts,
            "[]i8" | "[]bool" => Shape::Packed(1),
            "[]i16" => Shape::Packed(2),
            "[]i32" => Shape::Packed(4),
            "[]i64" => Shape::Packed(8),
            "[]uuid" => Shape::Packed(16),
            "{}" => Shape::Struct(inner()),
            _ => Shape::Structs(inner()),
        };
        let default = match shape {
            // A tagged structure may be omitted entirely.
            Shape::Struct(_) if field.tag.is_some() => Some(Value::Null),
            _ => default(&shape, field.default),
        };
        Field {
            name: field.name,
            role: field.role,
            shape,
            tag: field.tag,
            is_nullable: field.nullable.is_some_and(|nullable| nullable.has(version)),
            default,
        }
    });
    Layout::new(fields.collect(), is_flexible)
}

/// Returns a field's default value; `None` for a structure, whose fields have their own.
fn default(shape: &Shape, text: &'static str) -> Option<Value> {
    if text == "null" {
        return Some(Value::Null);
    }
    let number = match text.strip_prefix("0x") {
        Some(digits) => i64::from_str_radix(digits, 16),
        None => text.parse(),
    };
    Some(match shape {
        Shape::Bool => Value::Bool(text == "true"),
        Shape::Int8 | Shape::Int16 | Shape::Uint16 | Shape::Int32 | Shape::Int64 => {
            Value::Int(number.unwrap_or_default())
        }
        Shape::Float64 => Value::Float(text.parse().unwrap_or_default()),
        Shape::Uuid => Value::Uuid([0; 16]),
        Shape::Text => Value::Text(Text::from_static_str(text)),
        Shape::Bytes | Shape::Records => Value::Bytes(Bytes::new()),
        Shape::Packed(_) => Value::Packed(Bytes::new()),
        Shape::Texts | Shape::Structs(_) => Value::List(Vec::new()),
        Shape::Struct(_) => return None,
    })
}

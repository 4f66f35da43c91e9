//! Expression scope of a record: `#message`, in addition to the connection's variables.

use std::{
    cell::{Cell, OnceCell, RefCell},
    rc::Rc,
};

use bytes::Bytes;
use tidegate_expression::{
    EvalError, Lookup, ParsedBody, Scope, Segment, Text, TimeAndRandom, TreeCache, Value, ValueMap,
};
use tidegate_json::Document;
use tidegate_policy::{Content, KafkaConnection, KafkaDecoding, KafkaPart, KafkaRecord};

use super::{binary_text, read_error::ReadError};
use crate::kafka::schemas;

/// A record on a connection, for one evaluation.
#[derive(Debug)]
pub(super) struct Message<'r> {
    record: &'r KafkaRecord,
    connection: &'r KafkaConnection,
    /// The value as text if it needs escapes; otherwise all steps share the record's own text.
    escaped_content: OnceCell<Option<Text>>,
    decoded_key: OnceCell<Rc<KafkaDecoding>>,
    decoded_value: OnceCell<Rc<KafkaDecoding>>,
    pub(super) reads: Reads,
}

/// What an evaluation has read. A lookup cannot fail with a cause, so it notes the cause here.
#[derive(Debug, Default)]
pub(super) struct Reads {
    /// Why a lookup has returned an empty map in place of JSON.
    pub(super) error: RefCell<Option<ReadError>>,
    /// The number of texts with [escapes](binary_text).
    pub(super) escaped: Cell<usize>,
    /// JSON in which the parser may have replaced invalid characters.
    pub(super) has_repaired_json: Cell<bool>,
    pub(super) has_null_key: Cell<bool>,
    /// Anything else that differs between the records of a partition.
    pub(super) has_record_data: Cell<bool>,
}

impl<'r> Message<'r> {
    pub(super) fn new(record: &'r KafkaRecord, connection: &'r KafkaConnection) -> Self {
        Self {
            record,
            connection,
            escaped_content: OnceCell::new(),
            decoded_key: OnceCell::new(),
            decoded_value: OnceCell::new(),
            reads: Reads::default(),
        }
    }

    /// Returns the cause of a failed evaluation: what it could not read, or else its own error.
    pub(super) fn cause(&self, error: &EvalError) -> ReadError {
        let own = || ReadError::Expression(self.connection.api.masked(error.redacted()));
        self.reads.error.take().unwrap_or_else(own)
    }

    /// Keeps the error that has the most effect on the record.
    pub(super) fn note(&self, error: ReadError) {
        let mut noted = self.reads.error.borrow_mut();
        if noted
            .as_ref()
            .is_none_or(|noted| error.severity() > noted.severity())
        {
            *noted = Some(error);
        }
    }

    fn lookup(&self, path: &[Segment]) -> Lookup {
        // Message APIs have some properties below `metadata`.
        let used = 1 + usize::from(name_at(path, 0) == Some("metadata"));
        let Some(name) = name_at(path, used - 1) else {
            return Lookup::NoProperty(used - 1);
        };
        let (record, reads) = (self.record, &self.reads);
        match name {
            "topic" => return Lookup::found(&*record.topic, used),
            "brokerTopic" if used == 1 => return Lookup::found(&*record.broker_topic, used),
            "partition" => return Lookup::found(record.partition, used),
            "key" | "jsonKey" if record.key.is_none() => {
                reads.has_null_key.set(true);
                return Lookup::found(Value::Null, used);
            }
            _ => reads.has_record_data.set(true),
        }
        match name {
            "key" => self.data(record.key.as_ref(), path, used),
            "offset" => Lookup::found(record.offset, used),
            "timestamp" => Lookup::found(record.timestamp_ms, used),
            _ if used > 1 => Lookup::found(Value::Null, used),
            "headers" => self.header(path),
            "content" | "value" => self.content(path),
            "contentLength" => Lookup::found(record.value.bytes().map_or(0, Bytes::len), used),
            "jsonContent" => self.in_json(KafkaPart::Value, path),
            "jsonKey" => self.in_json(KafkaPart::Key, path),
            _ => Lookup::NoProperty(0),
        }
    }

    /// Resolves a key, value or header after `used` segments: as a byte array if `bytes` follows, otherwise as text.
    fn data(&self, bytes: Option<&Bytes>, path: &[Segment], used: usize) -> Lookup {
        match (bytes, name_at(path, used)) {
            (Some(bytes), Some("bytes")) => Lookup::found(Value::byte_array(bytes), used + 1),
            _ => Lookup::found(bytes.map(|bytes| self.text(bytes)), used),
        }
    }

    fn text(&self, bytes: &[u8]) -> Text {
        if let Some(text) = binary_text::plain(bytes) {
            return text.into();
        }
        self.reads.escaped.update(|count| count + 1);
        binary_text::escape(bytes).into()
    }

    fn content(&self, path: &[Segment]) -> Lookup {
        let value = &self.record.value;
        let Some(bytes) = value.bytes().filter(|_| name_at(path, 1) != Some("bytes")) else {
            return self.data(value.bytes(), path, 1);
        };
        let escape = || {
            binary_text::plain(bytes)
                .is_none()
                .then(|| binary_text::escape(bytes).into())
        };
        let Some(text) = self.escaped_content.get_or_init(escape) else {
            return value.lookup("content", path);
        };
        self.reads.escaped.update(|count| count + 1);
        Lookup::found(text.clone(), 1)
    }

    fn in_json(&self, part: KafkaPart, path: &[Segment]) -> Lookup {
        match self.json(part) {
            Ok(json) => json.lookup("jsonContent", path),
            Err(error) => {
                self.note(error);
                Lookup::found(ValueMap::new(), 1)
            }
        }
    }

    /// Returns the value or an existing key as JSON, decoded with its schema if it has one.
    fn json(&self, part: KafkaPart) -> Result<&Content, ReadError> {
        let (name, kept) = match part {
            KafkaPart::Key => ("key", &self.decoded_key),
            KafkaPart::Value => ("value", &self.decoded_value),
        };
        let json = match schemas::decoded(self.record, part, self.connection)
            .map_err(ReadError::Schema)?
        {
            Some(decoding) => &kept.get_or_init(|| decoding).json,
            None if self.record.value.bytes().is_none() => return Err(ReadError::Tombstone),
            None => &self.record.value,
        };
        if json.document().parsed().is_err() {
            json.document().tolerant().ok_or(ReadError::NotJson(name))?;
            self.reads.has_repaired_json.set(true);
        }
        Ok(json)
    }

    /// `headers['x']` is the last value of that name, as Kafka's own clients have it; `headers['x'][0]` the first one.
    fn header(&self, path: &[Segment]) -> Lookup {
        let headers = self.record.headers.iter();
        let Some(name) = name_at(path, 1) else {
            let headers = headers.map(|header| {
                let value = header.value.as_ref().map(|value| self.text(value));
                (self.text(&header.name), Value::from(value))
            });
            return Lookup::found(headers.collect::<ValueMap>(), 1);
        };
        let mut values = headers
            .filter(|header| header.name == name.as_bytes())
            .map(|header| header.value.as_ref());
        match path.get(2).and_then(Segment::as_index) {
            None => self.data(values.next_back().flatten(), path, 2),
            Some(index) => match usize::try_from(index).map(|index| values.nth(index)) {
                Ok(Some(value)) => self.data(value, path, 3),
                // Left to the evaluator, which reports it.
                _ => Lookup::found(Value::Null, 2),
            },
        }
    }
}

fn name_at(path: &[Segment], index: usize) -> Option<&str> {
    path.get(index).and_then(Segment::as_key)
}

impl Scope for Message<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        match variable {
            "message" => self.lookup(path),
            _ => self.connection.lookup(variable, path),
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.connection.time_and_random()
    }

    fn parsed_body(&self, text: &Text) -> Option<&dyn ParsedBody> {
        let is_content = match self.escaped_content.get()? {
            Some(escaped) => std::ptr::eq(escaped.as_str(), text.as_str()),
            None => self.record.value.is_source_of(text),
        };
        is_content.then_some(self)
    }
}

impl ParsedBody for Message<'_> {
    fn json_document(&self) -> Option<&Document> {
        let json = self
            .json(KafkaPart::Value)
            .map_err(|error| self.note(error))
            .ok()?;
        if let Some(Some(_)) = self.escaped_content.get() {
            // `#jsonPath` reads the document in place of the text.
            self.reads.escaped.update(|count| count.saturating_sub(1));
        }
        json.json_document()
    }

    fn xml_tree(&self) -> &TreeCache {
        self.record.value.xml_tree()
    }
}

//! Expression scope of a record: `#message`, in addition to the connection's variables.

use bytes::Bytes;
use tidegate_expression::{
    Lookup, ParsedBody, Scope, Segment, Text, TimeAndRandom, Value, ValueMap,
};
use tidegate_policy::{KafkaConnection, KafkaRecord};

/// A record on a connection.
#[derive(Debug)]
pub(crate) struct Message<'r> {
    pub(crate) record: &'r KafkaRecord,
    pub(crate) connection: &'r KafkaConnection,
}

impl Message<'_> {
    fn lookup(&self, path: &[Segment]) -> Lookup {
        let Some(name) = path.first().and_then(Segment::as_key) else {
            return Lookup::NoProperty(0);
        };
        let record = self.record;
        let value = match name {
            "headers" => return self.header(path),
            "content" | "value" if record.value.bytes().is_none() => Value::Null,
            "content" | "value" => return record.value.lookup("content", path),
            "contentLength" => record.value.bytes().map_or(0, Bytes::len).into(),
            "jsonContent" => return record.value.lookup(name, path),
            "metadata" => {
                return match path.get(1).and_then(Segment::as_key) {
                    Some(name) => Lookup::found(self.metadata(name), 2),
                    None => Lookup::NoProperty(1),
                };
            }
            name => match self.metadata(name) {
                Some(value) => value,
                None => return Lookup::NoProperty(0),
            },
        };
        Lookup::found(value, 1)
    }

    /// Returns record metadata, under the names that message APIs use.
    fn metadata(&self, name: &str) -> Option<Value> {
        let record = self.record;
        Some(match name {
            "key" => text(record.key.as_ref()),
            "topic" => (&*record.topic).into(),
            "partition" => record.partition.into(),
            "offset" => record.offset.into(),
            "timestamp" => record.timestamp_ms.into(),
            _ => return None,
        })
    }

    /// `headers['x']` is the last value of that name, as Kafka's own clients have it; `headers['x'][0]` the first one.
    fn header(&self, path: &[Segment]) -> Lookup {
        let headers = &self.record.headers;
        let Some(name) = path.get(1).and_then(Segment::as_key) else {
            let headers = headers.iter().map(|header| {
                let name = String::from_utf8_lossy(&header.name).into_owned();
                (name, text(header.value.as_ref()))
            });
            return Lookup::found(headers.collect::<ValueMap>(), 1);
        };
        let mut values = headers
            .iter()
            .filter(|header| header.name == name.as_bytes())
            .map(|header| text(header.value.as_ref()));
        match path.get(2).and_then(Segment::as_index) {
            None => Lookup::found(values.next_back(), 2),
            Some(index) => match usize::try_from(index).map(|index| values.nth(index)) {
                Ok(Some(value)) => Lookup::found(value, 3),
                // Left to the evaluator, which reports it.
                _ => Lookup::found(Value::Null, 2),
            },
        }
    }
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
        let value = &self.record.value;
        value.is_source_of(text).then_some(value)
    }
}

/// Converts bytes to text, replacing invalid UTF-8.
fn text(bytes: Option<&Bytes>) -> Value {
    bytes.map_or(Value::Null, |bytes| {
        (&*String::from_utf8_lossy(bytes)).into()
    })
}

//! Single records.

use std::{any::Any, fmt, ops::Range, rc::Rc, sync::Arc};

use bytes::Bytes;

use super::decoded::KafkaDecoded;
use crate::{
    encryption_header::ENCRYPTION_HEADER, exchange::Content, future::BoxFuture, services::Services,
};

/// A record in transit, with the client's name for its topic. Its bytes are slices of the original
/// batch.
#[derive(Clone, Debug, Default)]
pub struct KafkaRecord {
    /// Topic it belongs to.
    pub topic: Arc<str>,
    /// The broker's name for that topic.
    pub broker_topic: Arc<str>,
    /// Partition it belongs to.
    pub partition: i32,
    /// Its offset; `None` while it is being produced.
    pub offset: Option<i64>,
    /// The end of its partition when it was fetched.
    pub high_watermark: Option<i64>,
    /// Its time in milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value, whose parsed forms all steps share. A tombstone has no bytes.
    pub value: Content,
    /// Its headers, in order; names may repeat.
    pub headers: Vec<KafkaHeader>,
    /// The headers that steps have added with [`Self::write_header`]. A caller that reuses the record must clear this.
    pub written_headers: Vec<KafkaHeader>,
    /// Its key and value as their schemas decode them.
    pub decoded: KafkaDecoded,
    /// Why a step could not read it. This goes with any verdict, and the caller of the steps must report and clear it.
    pub unreadable: Option<KafkaUnreadable>,
    /// Whether the current step runs only because its `messageCondition`, or that of its group, cannot read the record.
    pub is_condition_unknown: bool,
    /// Whether an encryption step has handled it, so that no other one does.
    pub has_passed_encryption: bool,
    /// The data key of the batch's previous record, which saves that step a lookup.
    pub batch_key: Option<Rc<dyn Any>>,
}

impl KafkaRecord {
    /// Returns whether it has the header of an encrypted record.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.headers
            .iter()
            .any(|header| header.name == ENCRYPTION_HEADER)
    }

    /// Appends a header that [`Self::remove_received_headers`] keeps.
    pub fn write_header(&mut self, header: KafkaHeader) {
        self.written_headers.push(header.clone());
        self.headers.push(header);
    }

    /// Removes the headers with these names that no step has written. Returns `Change` if there were any, and else `Keep`.
    pub fn remove_received_headers(&mut self, names: &[Bytes]) -> KafkaVerdict {
        let before = self.headers.len();
        let written = &self.written_headers;
        self.headers
            .retain(|header| !names.contains(&header.name) || written.contains(header));
        if self.headers.len() == before {
            KafkaVerdict::Keep
        } else {
            KafkaVerdict::Change
        }
    }

    /// Notes that a step cannot read the record, unless an earlier step has done so.
    pub fn mark_unreadable(
        &mut self,
        policy: &'static str,
        cause: KafkaUnreadableCause,
        detail: impl Into<String>,
    ) {
        self.unreadable.get_or_insert_with(|| KafkaUnreadable {
            policy,
            cause,
            detail: detail.into(),
        });
    }
}

/// A step's failure to read what it needs from a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaUnreadable {
    /// The step's policy.
    pub policy: &'static str,
    /// The kind of failure.
    pub cause: KafkaUnreadableCause,
    /// A description for the log, which must not quote the record.
    pub detail: String,
}

/// Why a step cannot read a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KafkaUnreadableCause {
    /// An expression fails, or has no value.
    Expression,
    /// An expression needs text, and the bytes are not UTF-8.
    NotText,
    /// The step needs JSON.
    NotJson,
    /// The record cannot be decoded with its schema.
    Schema,
    /// An expression needs the JSON of a record that has no value.
    Tombstone,
    /// The record cannot be encrypted or decrypted.
    Encryption,
}

impl KafkaUnreadableCause {
    /// Returns its name in logs and analytics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Expression => "expression",
            Self::NotText => "not_text",
            Self::NotJson => "not_json",
            Self::Schema => "schema",
            Self::Tombstone => "tombstone",
            Self::Encryption => "encryption",
        }
    }
}

/// A header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaHeader {
    /// Its name. It should be UTF-8, but nothing has checked that.
    pub name: Bytes,
    /// Its value.
    pub value: Option<Bytes>,
}

/// A step's decision about a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KafkaVerdict {
    /// Forward it unchanged.
    Keep,
    /// Forward it with its modified key, value and headers.
    Change,
    /// Withhold it from the consumer. When producing, this rejects it, because a batch cannot lose
    /// records.
    Drop,
    /// Reject its batch with this reason.
    Reject(String),
    /// The step lacks data: it [prepares](KafkaRecords::prepare) and sees the batch again. If it is
    /// still undecided, the client must retry.
    Undecided,
}

/// Encrypts or decrypts values with one data key.
pub trait KafkaCipher {
    /// Converts a value, and returns where the result is in `buffer`, which it overwrites. With `None`, the record is for
    /// [`KafkaRecords::apply`], which finds another key or reports the error.
    fn convert(&self, value: &[u8], buffer: &mut Vec<u8>) -> Option<Range<usize>>;
}

/// Sees every record of a connection in one direction.
pub trait KafkaRecords: fmt::Debug + Send + Sync {
    /// Returns the name of its step, for logs. Binding a chain sets it.
    fn name(&self) -> &str {
        ""
    }

    /// Returns whether the step encrypts or decrypts. It then runs next to the broker, so that all others see plaintext.
    fn is_encryption(&self) -> bool {
        false
    }

    /// Inspects a record. It may modify the key, value and headers if it returns `Change`.
    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict;

    /// Returns the cipher with which the step has just changed `record`, if it treats all records of a batch alike.
    /// A caller with no other step may use it for the batch's next records in place of [`Self::apply`].
    fn cipher<'r>(&self, _record: &'r KafkaRecord) -> Option<&'r dyn KafkaCipher> {
        None
    }

    /// Fetches missing data, such as a schema. The connection waits for it.
    fn prepare<'a>(&'a self, _services: &'a Services) -> BoxFuture<'a, ()> {
        Box::pin(std::future::ready(()))
    }
}

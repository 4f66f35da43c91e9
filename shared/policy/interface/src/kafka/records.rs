//! Single records.

use std::{fmt, sync::Arc};

use bytes::Bytes;

use crate::{exchange::Content, future::BoxFuture, services::Services};

/// A record in transit, with the client's name for its topic. Its bytes are slices of the original
/// batch.
#[derive(Clone, Debug)]
pub struct KafkaRecord {
    /// Topic it belongs to.
    pub topic: Arc<str>,
    /// Partition it belongs to.
    pub partition: i32,
    /// Its offset; `None` while it is being produced.
    pub offset: Option<i64>,
    /// Its time in milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value, whose parsed forms all steps share. A tombstone has no bytes.
    pub value: Content,
    /// Its headers, in order; names may repeat.
    pub headers: Vec<KafkaHeader>,
}

/// A header of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaHeader {
    /// Its name, in UTF-8.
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

/// Sees every record of a connection in one direction.
pub trait KafkaRecords: fmt::Debug + Send + Sync {
    /// Inspects a record. It may modify the key, value and headers if it returns `Change`.
    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict;

    /// Fetches missing data, such as a schema. The connection waits for it.
    fn prepare<'a>(&'a self, _services: &'a Services) -> BoxFuture<'a, ()> {
        Box::pin(std::future::ready(()))
    }
}

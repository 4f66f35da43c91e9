//! Single records.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::kind::BoxFuture;
use crate::services::Services;

/// A record on its way, with the topic as the client calls it. Its bytes are slices of the batch it came in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KafkaRecord {
    /// Topic it belongs to.
    pub topic: Arc<str>,
    /// Partition it belongs to.
    pub partition: i32,
    /// Its offset; `None` while it is being produced.
    pub offset: Option<i64>,
    /// Its time in milliseconds since 1970.
    pub timestamp_ms: i64,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value; `None` deletes what has the key.
    pub value: Option<Bytes>,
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

/// What becomes of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KafkaVerdict {
    /// It goes on as it came.
    Keep,
    /// It goes on with the key, value and headers that it has now.
    Change,
    /// A consumer does not get it. On the way in this refuses it: a batch cannot lose records.
    Drop,
    /// The batch it is in is refused, with this reason.
    Refuse(String),
    /// The step is missing something: it [prepares](KafkaRecords::prepare) and sees the batch again. If it still cannot tell, the
    /// client has to come again.
    Undecided,
}

/// Sees every record of a connection in one direction.
pub trait KafkaRecords: fmt::Debug + Send + Sync {
    /// Looks at a record. Its key, value and headers may be changed if the verdict says so.
    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict;

    /// Gets what was missing, such as a schema. The connection waits for it.
    fn prepare<'a>(&'a self, _services: &'a Services) -> BoxFuture<'a, ()> {
        Box::pin(std::future::ready(()))
    }
}

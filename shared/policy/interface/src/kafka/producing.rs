//! How clients produce.

use std::fmt;

/// How a client produces one batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KafkaBatch<'a> {
    /// Topic, as the client calls it.
    pub topic: &'a str,
    /// Acknowledgements it waits for: 0 none, 1 the leader's, -1 those of all in sync.
    pub acks: i16,
    /// Compression: `none`, `gzip`, `snappy`, `lz4`, `zstd`.
    pub compression: &'static str,
    /// Bytes of the batch, as it is sent.
    pub bytes: usize,
    /// Records in it, as it says.
    pub records: u32,
    /// Whether the producer has an id, by which the broker drops what was sent twice.
    pub is_idempotent: bool,
    /// Whether it belongs to a transaction.
    pub is_transactional: bool,
}

/// Demands something of how a client produces.
pub trait KafkaProducing: fmt::Debug + Send + Sync {
    /// Says why a batch may not be produced like this.
    ///
    /// # Errors
    /// The reason, for the client.
    fn check(&self, batch: &KafkaBatch<'_>) -> Result<(), String>;
}

//! Configuration of `kafka-produce-rules`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Demands something of how clients produce.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaProduceRulesConfig {
    /// Topics the rules are for, as clients call them. With a `*` at the end: all that begin so. All topics if it is empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub topics: Vec<String>,
    /// Acknowledgements a producer may wait for: -1 for all replicas in sync, 1 for the leader, 0 for none. Any if it is empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<i16>>")]
    pub acks: Vec<i16>,
    /// How batches may be compressed. In any way if it is empty.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<CompressionName>>")]
    pub compression: Vec<CompressionName>,
    /// Most bytes of a batch, as it is sent.
    pub batch_bytes_max: Option<u64>,
    /// Whether producers must be idempotent. False if nothing is said.
    pub idempotent: Option<bool>,
    /// Whether batches must belong to a transaction. False if nothing is said.
    pub transactional: Option<bool>,
}

/// Compression, as producers configure it.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum CompressionName {
    /// Not at all.
    None,
    /// Gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4,
    /// Zstandard.
    Zstd,
}

impl CompressionName {
    pub(super) const fn text(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Gzip => "gzip",
            Self::Snappy => "snappy",
            Self::Lz4 => "lz4",
            Self::Zstd => "zstd",
        }
    }
}

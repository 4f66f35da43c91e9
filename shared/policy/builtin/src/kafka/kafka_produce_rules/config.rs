//! Configuration of `kafka-produce-rules`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;

/// Enforces producer settings.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-not-enforced" = ["headers", "batchSize", "timestampType", "idempotence", "topicPatterns"]))]
pub struct KafkaProduceRulesConfig {
    /// Topics that the rules apply to, by their client-side names. A trailing `*` matches a prefix.
    /// If empty, all topics.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<String>>")]
    pub topics: Vec<String>,
    /// Allowed `acks` values: -1 for all in-sync replicas, 1 for the leader, 0 for none. If empty,
    /// all are allowed.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<i16>>")]
    pub acks: Vec<i16>,
    /// Allowed compression codecs. If empty, all are allowed.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<Vec<CompressionName>>")]
    pub compression: Vec<CompressionName>,
    /// Maximum size of a batch as sent, in bytes.
    pub batch_bytes_max: Option<u64>,
    /// Whether producers must be idempotent. Defaults to false.
    pub idempotent: Option<bool>,
    /// Whether batches must belong to a transaction. Defaults to false.
    pub transactional: Option<bool>,
}

/// Compression, as producers configure it.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum CompressionName {
    /// No compression.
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

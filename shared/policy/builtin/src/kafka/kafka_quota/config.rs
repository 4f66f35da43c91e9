//! Configuration of `kafka-quota`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::limits::counting::{OnUnreachable, SharingMode};

/// Limits how much clients produce, fetch or ask in a second.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaQuotaConfig {
    /// What is counted apart besides plan and subscription, with expressions about the connection.
    pub key: Option<String>,
    /// Whether `key` stands alone: then all plans, subscriptions and APIs that use the same key share the limit.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub use_key_only: bool,
    /// The limit.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<KafkaLimitConfig>")]
    pub limit: KafkaLimitConfig,
    /// How edges share the limit: `lease` if nothing is said.
    #[schemars(extend("default" = "lease"))]
    pub mode: Option<SharingMode>,
    /// What an edge does while it cannot reach who counts: `open` if nothing is said.
    #[schemars(extend("default" = "open"))]
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` goes on, in milliseconds; 30000 if nothing is said.
    pub last_lease_ms: Option<u64>,
}

/// Most that may pass in a second.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaLimitConfig {
    /// The limit; 0 if `dynamicValue` says it.
    pub value: Option<i64>,
    /// An expression for the limit, about the connection.
    pub dynamic_value: Option<String>,
    /// What a limit on bytes is given in: bytes if nothing is said.
    // A derived schema would reject the aliases.
    #[schemars(with = "Option<String>", extend("default" = "BYTES", "enum" = [
        "BYTES", "KILOBYTES", "MEGABYTES", "Bytes", "Kilobytes", "Megabytes", "bytes", "kilobytes", "megabytes", null
    ]))]
    pub unit: Option<ByteUnit>,
}

/// Units of bytes.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ByteUnit {
    /// Bytes.
    #[default]
    #[serde(alias = "Bytes", alias = "bytes")]
    Bytes,
    /// 1024 bytes.
    #[serde(alias = "Kilobytes", alias = "kilobytes")]
    Kilobytes,
    /// 1024 kilobytes.
    #[serde(alias = "Megabytes", alias = "megabytes")]
    Megabytes,
}

//! Configuration of `kafka-quota`.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::configuration::null_as_default;
use crate::limits::counting::{OnUnreachable, SharingMode};

/// Limits connections, requests, or produced or fetched bytes per second.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
#[schemars(extend("x-form" = {
    "rank": 2,
    "summary": ["{limit.value} {limit.unit} per second", "{limit.dynamicValue} {limit.unit} per second"],
    "rows": [{"limit.value": "Amount per second", "limit.unit": "Unit"}, {"key": "Count per subscription, and also per"}],
    "initial": {"limit": {"value": 1, "unit": "MEGABYTES"}},
    "phases": {"connect": counting_form("Connections", 10), "interact": counting_form("Requests", 100)},
}))]
pub struct KafkaQuotaConfig {
    /// Additional key to count by, besides the plan and subscription; may contain expressions on
    /// the connection.
    pub key: Option<String>,
    /// Whether to count by `key` alone, so that all plans, subscriptions and APIs with the same key
    /// share the limit.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub use_key_only: bool,
    /// How much passes in a second.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<KafkaLimitConfig>")]
    pub limit: KafkaLimitConfig,
    /// How edges share the limit. Defaults to `lease`.
    #[schemars(extend("default" = "lease"))]
    pub mode: Option<SharingMode>,
    /// What an edge does while the counter store is unreachable. Defaults to `open`.
    #[schemars(extend("default" = "open", "x-safe-default" = "local"))]
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` lasts, in milliseconds. Defaults to 30000.
    pub last_lease_ms: Option<u64>,
}

/// Returns the console's form for a phase in which the limit is not in bytes.
fn counting_form(counted: &str, initial: u32) -> Value {
    let per_second = |amount| format!("{{limit.{amount}}} {} per second", counted.to_lowercase());
    json!({
        "summary": [per_second("value"), per_second("dynamicValue")],
        "rows": [{"limit.value": format!("{counted} per second")}, {"key": "Count per subscription, and also per"}],
        "initial": {"limit": {"value": initial}},
    })
}

/// Limit per second.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct KafkaLimitConfig {
    /// The most that passes in a second; 0 to use `dynamicValue`.
    pub value: Option<i64>,
    /// Expression on the connection that yields the limit.
    #[schemars(extend("x-applies" = {"unless": "value"}))]
    pub dynamic_value: Option<String>,
    /// Unit of a byte limit. Defaults to bytes.
    // A derived schema would reject the aliases.
    #[schemars(with = "Option<String>", extend("default" = "BYTES", "enum" = [
        "BYTES", "KILOBYTES", "MEGABYTES", "Bytes", "Kilobytes", "Megabytes", "bytes", "kilobytes", "megabytes", null
    ]))]
    #[schemars(extend("x-form" = {"labels": {"BYTES": "Bytes", "KILOBYTES": "KiB", "MEGABYTES": "MiB"}}))]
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

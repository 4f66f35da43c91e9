//! Configuration of `policy-graphql-ratelimit`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::limits::counting::{ErrorStrategy, OnUnreachable, SharingConfig, SharingMode};
use crate::limits::rate_limit::ShortUnit;
use crate::support::number::WholeNumber;

/// Limits the total cost of GraphQL queries per period of seconds or minutes.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct GraphqlRatelimitConfig {
    /// Maximum cost in the period.
    #[schemars(required)]
    pub limit: Option<i64>,
    /// Length of the period in units. Default 1.
    #[schemars(extend("default" = 1))]
    pub period_time: Option<i64>,
    /// Unit of the period. Default seconds.
    #[schemars(extend("default" = "SECONDS"))]
    pub period_time_unit: Option<ShortUnit>,
    /// Whether to add rate-limit headers to the response.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub add_headers: bool,
    /// Maximum cost of one query; 0 for no limit.
    #[schemars(extend("default" = 0))]
    pub max_cost: Option<WholeNumber>,
    /// How edges share the limit. Default `lease`.
    pub mode: Option<SharingMode>,
    /// Merge interval in `async` mode, in milliseconds. Default 5000, or less for short periods.
    pub merge_interval_ms: Option<u64>,
    /// What an edge does while it cannot reach the counter's owner. By default, `errorStrategy`
    /// decides.
    #[schemars(extend("x-safe-default" = "local", "x-v2-unless" = ["errorStrategy"], "x-v1-default" = "open"))]
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` lasts, in milliseconds. Default 30000.
    pub last_lease_ms: Option<u64>,
    /// Gravitee's equivalent of the mode `async`.
    #[serde(rename = "async", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub is_async: bool,
    /// Gravitee's equivalent of `onUnreachable`: `open`, or `closed` to block.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ErrorStrategy>")]
    #[schemars(extend("default" = "FALLBACK_PASS_TROUGH"))]
    pub error_strategy: ErrorStrategy,
}

impl GraphqlRatelimitConfig {
    pub(super) fn sharing(&self) -> SharingConfig {
        SharingConfig {
            mode: self.mode,
            is_async: self.is_async,
            merge_interval_ms: self.merge_interval_ms,
            on_unreachable: self.on_unreachable,
            last_lease_ms: self.last_lease_ms,
            error_strategy: self.error_strategy,
        }
    }
}

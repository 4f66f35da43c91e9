//! Configuration of `policy-graphql-ratelimit`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::configuration::null_as_default;
use crate::limits::counting::{ErrorStrategy, OnUnreachable, SharingConfig, SharingMode};
use crate::limits::rate_limit::ShortUnit;
use crate::support::number::WholeNumber;

/// Limits the cost of the GraphQL queries that pass in seconds or minutes.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", default)]
pub struct GraphqlRatelimitConfig {
    /// Most cost in the period.
    #[schemars(required)]
    pub limit: Option<i64>,
    /// Length of the period in units; 1 if nothing is said.
    #[schemars(extend("default" = 1))]
    pub period_time: Option<i64>,
    /// Unit of the period; seconds if nothing is said.
    #[schemars(extend("default" = "SECONDS"))]
    pub period_time_unit: Option<ShortUnit>,
    /// Whether the response tells where the client stands.
    #[serde(deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub add_headers: bool,
    /// Most cost of one query; 0 for no such limit.
    #[schemars(extend("default" = 0))]
    pub max_cost: Option<WholeNumber>,
    /// How edges share the limit: `lease` if nothing is said.
    pub mode: Option<SharingMode>,
    /// How often edges merge in the mode `async`, in milliseconds; 5000 if nothing is said, less for short periods.
    pub merge_interval_ms: Option<u64>,
    /// What an edge does while it cannot reach who counts; if nothing is said, `errorStrategy` says it.
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` goes on, in milliseconds; 30000 if nothing is said.
    pub last_lease_ms: Option<u64>,
    /// Gravitee's word for the mode `async`.
    #[serde(rename = "async", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub is_async: bool,
    /// Gravitee's word for `onUnreachable`: `open`, or `closed` to block.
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

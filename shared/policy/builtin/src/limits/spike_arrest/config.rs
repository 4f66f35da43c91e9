//! Configuration of `spike-arrest`.

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    configuration::null_as_default,
    limits::{
        counting::{ErrorStrategy, OnUnreachable, SharingConfig, SharingMode, WindowConfig},
        rate_limit::ShortUnit,
    },
};

/// Spreads the requests of seconds or minutes over slices of at least 100 milliseconds.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "summary": ["{spike.limit} requests per {spike.periodTime} {spike.periodTimeUnit}, spread evenly"],
    "rows": [
        {"spike.limit": "Requests", "spike.periodTime": "Per", "spike.periodTimeUnit": "Unit"},
    ],
    "initial": {"spike": {"limit": 100, "periodTime": 1, "periodTimeUnit": "SECONDS"}},
}))]
pub struct SpikeArrestConfig {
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
    #[serde(default, rename = "async", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub is_async: bool,
    /// Whether to add headers with a slice's limit, length and reset time.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub add_headers: bool,
    /// Gravitee's equivalent of `onUnreachable`: `open`, or `closed` to block.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ErrorStrategy>")]
    #[schemars(extend("default" = "FALLBACK_PASS_TROUGH"))]
    pub error_strategy: ErrorStrategy,
    /// The limit and its period.
    pub spike: WindowConfig<ShortUnit>,
}

impl SpikeArrestConfig {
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

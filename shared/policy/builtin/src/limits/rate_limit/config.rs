//! Configuration of `rate-limit`.

use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_policy::Window;

use crate::{
    configuration::null_as_default,
    limits::counting::{
        ErrorStrategy, OnUnreachable, PeriodUnit, SharingConfig, SharingMode, WindowConfig,
    },
};

/// Limits how many requests pass in seconds or minutes.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "rank": 1,
    "summary": [
        "{rate.limit} requests per {rate.periodTime} {rate.periodTimeUnit}, by {rate.key}",
        "{rate.limit} requests per {rate.periodTime} {rate.periodTimeUnit}, per {rate.per}",
        "{rate.dynamicLimit} requests",
    ],
    "rows": [
        {"rate.limit": "Requests", "rate.periodTime": "Per", "rate.periodTimeUnit": "Unit"},
        {"rate.per": "Count per"},
        {"rate.key": "And also per"},
        {"addHeaders": "Tell clients how many requests they have left"},
    ],
    "initial": {"rate": {"limit": 100, "periodTime": 1, "periodTimeUnit": "MINUTES"}},
}))]
pub struct RateLimitConfig {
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
    /// Whether to add headers with the limit, remaining requests and reset time.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub add_headers: bool,
    /// Gravitee's equivalent of `onUnreachable`: `open`, or `closed` to block.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ErrorStrategy>")]
    #[schemars(extend("default" = "FALLBACK_PASS_TROUGH"))]
    pub error_strategy: ErrorStrategy,
    /// The limit and its window.
    pub rate: WindowConfig<ShortUnit>,
}

impl RateLimitConfig {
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

/// A unit of a short period.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(extend("default" = "SECONDS"))]
pub enum ShortUnit {
    /// Seconds.
    #[default]
    Seconds,
    /// Minutes.
    Minutes,
}

impl PeriodUnit for ShortUnit {
    const COMPUTED: Self = Self::Seconds;

    fn name(self) -> &'static str {
        match self {
            Self::Seconds => "SECONDS",
            Self::Minutes => "MINUTES",
        }
    }

    fn window(self, time: u64) -> Option<Window> {
        self.millis(time).map(Window::Millis)
    }
}

impl ShortUnit {
    /// The length of `time` units in milliseconds.
    pub(crate) fn millis(self, time: u64) -> Option<u64> {
        time.checked_mul(match self {
            Self::Seconds => 1_000,
            Self::Minutes => 60_000,
        })
    }
}

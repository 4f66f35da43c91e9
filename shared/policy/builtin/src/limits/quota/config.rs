//! Configuration of `quota`.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer};
use tidegate_policy::Window;

use crate::{
    configuration::null_as_default,
    limits::counting::{
        ErrorStrategy, OnUnreachable, PeriodUnit, SharingConfig, SharingMode, WindowConfig,
    },
};

/// Limits how many requests pass in hours, days, weeks or months.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "rank": 2,
    "summary": [
        "{quota.limit} requests per {quota.periodTime} {quota.periodTimeUnit}, by {quota.key}",
        "{quota.limit} requests per {quota.periodTime} {quota.periodTimeUnit}, per {quota.per}",
        "{quota.dynamicLimit} requests",
    ],
    "rows": [
        {"quota.limit": "Requests", "quota.periodTime": "Per", "quota.periodTimeUnit": "Unit"},
        {"quota.per": "Count per"},
        {"quota.key": "And also per"},
        {"addHeaders": "Tell clients how many requests they have left"},
    ],
    "initial": {"quota": {"limit": 10000, "periodTime": 1, "periodTimeUnit": "MONTHS"}},
}))]
pub struct QuotaConfig {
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
    /// Whether to add headers with the limit, remaining requests and reset time. Default true.
    #[serde(default = "yes", deserialize_with = "null_as_yes")]
    #[schemars(with = "Option<bool>")]
    pub add_headers: bool,
    /// Gravitee's equivalent of `onUnreachable`: `open`, or `closed` to block.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<ErrorStrategy>")]
    #[schemars(extend("default" = "FALLBACK_PASS_TROUGH"))]
    pub error_strategy: ErrorStrategy,
    /// The limit and its window.
    pub quota: WindowConfig<LongUnit>,
}

impl QuotaConfig {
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

fn yes() -> bool {
    true
}

fn null_as_yes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    Ok(Option::deserialize(deserializer)?.unwrap_or(true))
}

/// A unit of a long period. All but hours follow the calendar of the edge's time zone.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(extend("default" = "MONTHS"))]
pub enum LongUnit {
    /// Hours.
    Hours,
    /// Days.
    Days,
    /// Weeks.
    Weeks,
    /// Months.
    #[default]
    Months,
}

impl PeriodUnit for LongUnit {
    const COMPUTED: Self = Self::Hours;

    fn name(self) -> &'static str {
        match self {
            Self::Hours => "HOURS",
            Self::Days => "DAYS",
            Self::Weeks => "WEEKS",
            Self::Months => "MONTHS",
        }
    }

    fn window(self, time: u64) -> Option<Window> {
        let calendar = |factor: u32| u32::try_from(time).ok()?.checked_mul(factor);
        match self {
            Self::Hours => time.checked_mul(3_600_000).map(Window::Millis),
            Self::Days => calendar(1).map(Window::Days),
            Self::Weeks => calendar(7).map(Window::Days),
            Self::Months => calendar(1).map(Window::Months),
        }
    }
}

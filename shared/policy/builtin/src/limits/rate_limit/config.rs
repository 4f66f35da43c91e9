//! Configuration of `rate-limit`.

use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_policy::Window;

use crate::configuration::null_as_default;
use crate::limits::counting::{
    ErrorStrategy, OnUnreachable, PeriodUnit, SharingConfig, SharingMode, WindowConfig,
};

/// Limits how many requests pass in seconds or minutes.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RateLimitConfig {
    /// How edges share the limit: `lease` if nothing is said.
    pub mode: Option<SharingMode>,
    /// How often edges merge in the mode `async`, in milliseconds; 5000 if nothing is said, less for short periods.
    pub merge_interval_ms: Option<u64>,
    /// What an edge does while it cannot reach who counts; if nothing is said, `errorStrategy` says it.
    pub on_unreachable: Option<OnUnreachable>,
    /// How long `last_lease` goes on, in milliseconds; 30000 if nothing is said.
    pub last_lease_ms: Option<u64>,
    /// Gravitee's word for the mode `async`.
    #[serde(default, rename = "async", deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub is_async: bool,
    /// Whether the response tells limit, remaining requests and the end of the window.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    pub add_headers: bool,
    /// Gravitee's word for `onUnreachable`: `open`, or `closed` to block.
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

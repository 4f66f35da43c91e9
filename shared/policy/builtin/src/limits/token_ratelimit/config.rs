//! Configuration of `token-ratelimit`.

use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::Deserialize;
use tidegate_policy::Window;

use crate::{
    configuration::null_as_default,
    limits::{
        counting::{
            ErrorStrategy, OnUnreachable, PeriodUnit, SharingConfig, SharingMode, WindowConfig,
        },
        quota::LongUnit,
        rate_limit::ShortUnit,
    },
};

pub(crate) const UNBOUNDED_TOKENS: u32 = 8192;
pub(crate) const OVERHEAD_TOKENS: u32 = 128;

/// Limits the tokens that calls of language models use in a period.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "summary": ["{rate.limit} tokens per {rate.periodTime} {rate.periodTimeUnit}", "{rate.dynamicLimit} tokens"],
    "rows": [
        {"rate.limit": "Tokens", "rate.periodTime": "Per", "rate.periodTimeUnit": "Unit"},
        {"rate.key": "Count per subscription, and also per"},
        {"maxServerToolCalls": "Calls of the provider's tools per request"},
        {"addHeaders": "Tell clients how many tokens they have left"},
    ],
    "initial": {"rate": {"limit": 1_000_000, "periodTime": 1, "periodTimeUnit": "DAYS"}, "maxServerToolCalls": 0},
}))]
pub struct TokenRatelimitConfig {
    /// The budget of input and output tokens, and its period.
    pub rate: WindowConfig<Unit>,
    /// Whether to add headers with the limit, the remaining tokens and the reset time.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub add_headers: bool,
    /// The maximum output of a request that sets none. By default the model's `maxOutputTokens`, or else a tenth of the limit, from 16 to 4096.
    pub default_max_output_tokens: Option<NonZeroU32>,
    /// The tokens reserved for each image, and each tool that the provider defines and the client runs.
    #[schemars(extend("default" = UNBOUNDED_TOKENS))]
    pub unbounded_input_tokens: Option<u32>,
    /// The tokens reserved for what the provider adds to every prompt.
    #[schemars(extend("default" = OVERHEAD_TOKENS))]
    pub prompt_overhead_tokens: Option<u32>,
    /// The most calls of tools that the provider may run for one request; 0 forbids such tools.
    pub max_server_tool_calls: Option<u32>,
    /// Whether such tools are served without `maxServerToolCalls`. Their tokens are then estimated, so the budget can be overspent.
    #[schemars(extend("default" = true, "x-safe-default" = false, "x-since" = 9))]
    #[schemars(extend("x-v2-unless" = ["maxServerToolCalls"]))]
    pub estimate_server_tools: Option<bool>,
    /// Gravitee's equivalent of `onUnreachable` and `mode`.
    #[schemars(extend("default" = "BLOCK_ON_INTERNAL_ERROR"))]
    pub strategy: Option<Strategy>,
    /// How edges share the limit. By default, `strategy` decides.
    pub mode: Option<SharingMode>,
    /// What an edge does while it cannot reach the counter's owner. By default, `strategy` decides.
    pub on_unreachable: Option<OnUnreachable>,
}

impl TokenRatelimitConfig {
    /// Returns the most calls of the provider's tools in one request; `None` if their tokens are estimated.
    pub(crate) fn server_tool_calls(&self) -> Option<u32> {
        let are_forbidden = self.estimate_server_tools == Some(false);
        self.max_server_tool_calls.or(are_forbidden.then_some(0))
    }

    pub(crate) fn sharing(&self) -> SharingConfig {
        SharingConfig {
            mode: self.mode,
            is_async: self.mode.is_none() && self.strategy == Some(Strategy::AsyncMode),
            on_unreachable: self.on_unreachable,
            error_strategy: match self.strategy {
                None | Some(Strategy::BlockOnInternalError) => ErrorStrategy::Block,
                Some(Strategy::FallbackPassThrough | Strategy::AsyncMode) => {
                    ErrorStrategy::PassThrough
                }
            },
            ..SharingConfig::default()
        }
    }
}

/// How strictly the budget holds.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum Strategy {
    /// A call that cannot be counted is rejected.
    BlockOnInternalError,
    /// A call that cannot be counted is allowed.
    #[serde(alias = "FALLBACK_PASS_TROUGH")]
    FallbackPassThrough,
    /// No call waits, and edges merge their counts later.
    AsyncMode,
}

/// The unit of a budget's period.
#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema, PartialEq, Eq)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(extend("default" = "MINUTES"))]
pub enum Unit {
    /// Seconds.
    Seconds,
    /// Minutes.
    #[default]
    Minutes,
    /// Hours.
    Hours,
    /// Calendar days.
    Days,
    /// Weeks of seven calendar days.
    Weeks,
    /// Calendar months.
    Months,
}

impl PeriodUnit for Unit {
    const COMPUTED: Self = Self::Seconds;

    fn name(self) -> &'static str {
        ["SECONDS", "MINUTES", "HOURS", "DAYS", "WEEKS", "MONTHS"][self as usize]
    }

    fn symbol(self) -> String {
        ["s", "m", "h", "d", "w", "mo"][self as usize].to_owned()
    }

    fn window(self, time: u64) -> Option<Window> {
        match self {
            Self::Seconds => ShortUnit::Seconds.window(time),
            Self::Minutes => ShortUnit::Minutes.window(time),
            Self::Hours => LongUnit::Hours.window(time),
            Self::Days => LongUnit::Days.window(time),
            Self::Weeks => LongUnit::Weeks.window(time),
            Self::Months => LongUnit::Months.window(time),
        }
    }
}

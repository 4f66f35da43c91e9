//! Configuration of `cost-ratelimit`.

use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::Deserialize;

use crate::{
    configuration::null_as_default,
    limits::{
        counting::{OnUnreachable, SharingMode, WindowConfig},
        token_ratelimit::{
            OVERHEAD_TOKENS, Strategy, TokenRatelimitConfig, UNBOUNDED_TOKENS, Unit,
        },
    },
};

/// Limits what calls of language models cost in a period.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-form" = {
    "summary": ["{rate.limit} millionths per {rate.periodTime} {rate.periodTimeUnit}", "{rate.dynamicLimit} millionths"],
    "rows": [
        {"rate.limit": "Millionths of the currency", "rate.periodTime": "Per", "rate.periodTimeUnit": "Unit"},
        {"rate.key": "Count per subscription, and also per"},
        {"maxServerToolCalls": "Calls of the provider's tools per request"},
        {"addHeaders": "Tell clients how much they have left"},
    ],
    "initial": {"rate": {"limit": 50_000_000, "periodTime": 1, "periodTimeUnit": "DAYS"}, "maxServerToolCalls": 0},
}))]
pub struct CostRatelimitConfig {
    /// The budget in millionths of the currency of the models' prices, and its period.
    pub rate: WindowConfig<Unit>,
    /// Whether to add headers with the limit, the remainder and the reset time.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schemars(with = "Option<bool>")]
    #[schemars(extend("x-v2-default" = true))]
    pub add_headers: bool,
    /// The maximum output of a request that sets none. By default the model's `maxOutputTokens`, or else 4096.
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

impl From<CostRatelimitConfig> for TokenRatelimitConfig {
    fn from(config: CostRatelimitConfig) -> Self {
        Self {
            rate: config.rate,
            add_headers: config.add_headers,
            default_max_output_tokens: config.default_max_output_tokens,
            unbounded_input_tokens: config.unbounded_input_tokens,
            prompt_overhead_tokens: config.prompt_overhead_tokens,
            max_server_tool_calls: config.max_server_tool_calls,
            estimate_server_tools: config.estimate_server_tools,
            strategy: config.strategy,
            mode: config.mode,
            on_unreachable: config.on_unreachable,
        }
    }
}

//! Declares the `token-ratelimit` policy.

use http::HeaderName;
use tidegate_policy::{
    ApiTypes, BodyUse, BudgetUnit, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Phase, PolicyKind, Protection,
};

use super::{budget::BudgetKind, config::TokenRatelimitConfig};
use crate::limits::counting::{LimitHeaders, PolicyLabels, stated_limit};

pub(crate) static TOKENS: BudgetKind = BudgetKind {
    unit: BudgetUnit::Tokens,
    labels: PolicyLabels {
        field: "rate",
        suffix: ":tk",
        is_limit_in_key: false,
        policy: TokenRatelimit::NAME,
        too_many_key: "TOKEN_RATE_LIMIT_TOO_MANY_REQUESTS",
        exceeded_message: "Token rate limit exceeded!",
        server_error_key: "TOKEN_RATE_LIMIT_SERVER_ERROR",
        blocked_key: "TOKEN_RATE_LIMIT_BLOCK_ON_INTERNAL_ERROR",
        blocked_message: "The token budget cannot be checked now",
    },
    headers: LimitHeaders {
        limit: HeaderName::from_static("x-token-rate-limit-limit"),
        remaining: HeaderName::from_static("x-token-rate-limit-remaining"),
        reset: HeaderName::from_static("x-token-rate-limit-reset"),
    },
};

/// The `token-ratelimit` policy.
#[derive(Debug)]
pub struct TokenRatelimit;

impl PolicyKind for TokenRatelimit {
    const NAME: &'static str = "token-ratelimit";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Llm,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Limit,
        caller: CallerUse::NeedsSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Limits(|config, _| vec![stated_limit(&config.rate, &config.sharing(), "tokens")]),
        Check::Placement(|config, placement, report| TOKENS.check(config, placement, report)),
    ];
    type Config = TokenRatelimitConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        TOKENS.compile(config)
    }
}

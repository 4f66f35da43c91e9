//! Declares the `cost-ratelimit` policy, which reserves as `token-ratelimit` does.

use http::HeaderName;
use tidegate_model::money::{COUNTER_SUFFIX, Millionths};
use tidegate_policy::{
    BudgetUnit, Check, CompileContext, Compiled, ConfigError, Declaration, Placement, PolicyKind,
    StepReport,
};

use super::config::CostRatelimitConfig;
use crate::limits::{
    counting::{LimitHeaders, PolicyLabels, stated_limit},
    token_ratelimit::{BudgetKind, TokenRatelimit, TokenRatelimitConfig},
};

/// A lower limit was probably meant as whole units of the currency.
const PLAUSIBLE_LIMIT_MIN: i64 = 10_000;

/// An edge can lease less than three times as much in a period.
const LIMIT_MAX: i64 = 100_000_000_000_000;

pub(crate) static MONEY: BudgetKind = BudgetKind {
    unit: BudgetUnit::Money,
    labels: PolicyLabels {
        field: "rate",
        suffix: COUNTER_SUFFIX,
        is_limit_in_key: false,
        policy: CostRatelimit::NAME,
        too_many_key: "COST_RATE_LIMIT_TOO_MANY_REQUESTS",
        exceeded_message: "Cost rate limit exceeded!",
        server_error_key: "COST_RATE_LIMIT_SERVER_ERROR",
        blocked_key: "COST_RATE_LIMIT_BLOCK_ON_INTERNAL_ERROR",
        blocked_message: "The cost budget cannot be checked now",
    },
    headers: LimitHeaders {
        limit: HeaderName::from_static("x-cost-rate-limit-limit"),
        remaining: HeaderName::from_static("x-cost-rate-limit-remaining"),
        reset: HeaderName::from_static("x-cost-rate-limit-reset"),
    },
};

/// The `cost-ratelimit` policy.
#[derive(Debug)]
pub struct CostRatelimit;

impl PolicyKind for CostRatelimit {
    const NAME: &'static str = "cost-ratelimit";
    const DECLARATION: Declaration = TokenRatelimit::DECLARATION;
    const CHECKS: &'static [Check<Self::Config>] = &[
        Check::Limits(|config, _| {
            let sharing = TokenRatelimitConfig::from(config.clone()).sharing();
            vec![stated_limit(
                &config.rate,
                &sharing,
                "millionths of the currency",
            )]
        }),
        Check::Deployment(limit_in_whole_units),
        Check::Placement(check_placement),
    ];
    type Config = CostRatelimitConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        if let Some(limit) = config.rate.limit.filter(|limit| *limit > LIMIT_MAX) {
            return Err(ConfigError::new(
                "rate.limit",
                limit.to_string(),
                format!("at most {LIMIT_MAX}"),
            ));
        }
        MONEY.compile(config.into())
    }
}

fn check_placement(
    config: &CostRatelimitConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    MONEY.check(&config.clone().into(), placement, report);
}

fn limit_in_whole_units(config: &CostRatelimitConfig) -> Vec<ConfigError> {
    let Some(limit @ 1..PLAUSIBLE_LIMIT_MIN) = config.rate.limit else {
        return Vec::new();
    };
    let amount = Millionths(limit.unsigned_abs());
    let found = format!("{limit}, which is a budget of {amount}");
    let expected =
        format!("at least {PLAUSIBLE_LIMIT_MIN} millionths: write {limit}000000 for {limit}.00");
    vec![ConfigError::new("rate.limit", found, expected)]
}

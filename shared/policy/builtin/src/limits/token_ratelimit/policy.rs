//! Compiles and runs the `token-ratelimit` policy.

use std::sync::Arc;

use http::HeaderName;
use tidegate_llm::Assumptions;
use tidegate_model::api::FlowMode;
use tidegate_policy::{
    AiCall, ApiTypes, BodyUse, BoxFuture, CallerUse, Check, CompileContext, Compiled, ConfigError,
    Declaration, Exchange, Failure, InlinePolicy, Outcome, Phase, Placement, PolicyKind,
    Protection, Reservation, Services, StepReport, TokenBudget,
};

use super::config::{OVERHEAD_TOKENS, TokenRatelimitConfig, UNBOUNDED_TOKENS, Unit};
use crate::limits::counting::{
    Allowance, CompiledLimit, LimitHeaders, PeriodUnit as _, PolicyLabels, WeightedRequest,
};

const LABELS: PolicyLabels = PolicyLabels {
    field: "rate",
    suffix: ":tk",
    is_limit_in_key: false,
    policy: "token-ratelimit",
    too_many_key: "TOKEN_RATE_LIMIT_TOO_MANY_REQUESTS",
    exceeded_message: "Token rate limit exceeded!",
    server_error_key: "TOKEN_RATE_LIMIT_SERVER_ERROR",
    blocked_key: "TOKEN_RATE_LIMIT_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "The token budget cannot be checked now",
};

static HEADERS: LimitHeaders = LimitHeaders {
    limit: HeaderName::from_static("x-token-rate-limit-limit"),
    remaining: HeaderName::from_static("x-token-rate-limit-remaining"),
    reset: HeaderName::from_static("x-token-rate-limit-reset"),
};

/// The `token-ratelimit` policy.
#[derive(Debug)]
pub struct TokenRatelimit;

impl PolicyKind for TokenRatelimit {
    const NAME: &'static str = LABELS.policy;
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Llm,
        phases: &[Phase::Request],
        body: BodyUse::Streams,
        protection: Protection::Limit,
        caller: CallerUse::NeedsSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Placement(check_placement)];
    type Config = TokenRatelimitConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let (counting, needs) = CompiledLimit::compile(&LABELS, &config.rate, &config.sharing())?;
        Ok(Compiled::inline(
            Step(Arc::new(Limit { counting, config })),
            needs,
        ))
    }
}

fn check_placement(
    config: &TokenRatelimitConfig,
    placement: &Placement<'_>,
    report: &mut StepReport,
) {
    config.rate.check(report);
    if placement.mode == FlowMode::BestMatch
        && placement
            .flow
            .is_some_and(|flow| flow.http_selector().is_none())
    {
        report.unmet =
            Some("a flow with an http selector: in the mode best-match, this one never runs");
    }
}

#[derive(Debug)]
struct Limit {
    counting: CompiledLimit<Unit>,
    config: TokenRatelimitConfig,
}

struct Step(Arc<Limit>);

impl InlinePolicy for Step {
    fn on_request(&self, exchange: &mut Exchange) -> Outcome {
        let (key, allowance) = (
            self.0.counting.key(exchange),
            self.0.counting.allowance(exchange),
        );
        // The organisation's flows also run for other APIs.
        let Some(AiCall::Llm(budgets)) = exchange.ai.as_deref_mut() else {
            return Outcome::Continue;
        };
        match (key, allowance) {
            (Ok(key), Ok(allowance)) => budgets.push(Arc::new(Budget {
                limit: Arc::clone(&self.0),
                key,
                allowance,
            })),
            (Err(failure), _) | (_, Err(failure)) => return Outcome::Fail(failure),
        }
        Outcome::Continue
    }
}

/// The limit as it applies to one request.
#[derive(Debug)]
struct Budget {
    limit: Arc<Limit>,
    key: String,
    allowance: Allowance<Unit>,
}

impl TokenBudget for Budget {
    fn counter(&self) -> (&str, u64) {
        (&self.key, self.allowance.limit)
    }

    fn assumptions(&self) -> Assumptions {
        let config = &self.limit.config;
        // OpenAI's responses need at least 16.
        let share = (self.allowance.limit / 10).clamp(16, 4096);
        Assumptions {
            output_tokens: config
                .default_max_output_tokens
                .map_or(share, |tokens| tokens.get().into()),
            unbounded_tokens: config
                .unbounded_input_tokens
                .unwrap_or(UNBOUNDED_TOKENS)
                .into(),
            overhead_tokens: config
                .prompt_overhead_tokens
                .unwrap_or(OVERHEAD_TOKENS)
                .into(),
        }
    }

    fn reserve<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        tokens: u64,
    ) -> BoxFuture<'a, Result<Reservation, Box<Failure>>> {
        Box::pin(async move {
            let (
                counting,
                Allowance {
                    limit,
                    period,
                    unit,
                },
            ) = (&self.limit.counting, self.allowance);
            let request = counting.limit_request(
                exchange,
                &self.key,
                WeightedRequest {
                    limit,
                    window: self.allowance.window(),
                    weight: tokens,
                },
            );
            let (decision, reservation) = Reservation::take(&services.limiter, &request).await;
            if self.limit.config.add_headers && decision.status.is_some() {
                HEADERS.set(exchange, limit, &decision);
            }
            let exceeded = || {
                let unit = unit.name().to_ascii_lowercase();
                counting.exceeded(
                    &format!(
                        "{limit} tokens per {period} {unit}; this request may use up to {tokens}"
                    ),
                    &self.allowance,
                )
            };
            match counting.outcome(&decision, exceeded) {
                Outcome::Fail(failure) => Err(failure),
                _ => Ok(reservation),
            }
        })
    }
}

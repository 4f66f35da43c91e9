//! A step that gives the calls of an LLM API a budget, in tokens or in money.

use std::sync::Arc;

use http::header::RETRY_AFTER;
use tidegate_expression::Scope as _;
use tidegate_llm::Assumptions;
use tidegate_model::money::Millionths;
use tidegate_policy::{
    AiCall, BoxFuture, BudgetDenial, BudgetInfo, BudgetUnit, Compiled, ConfigError, Decision,
    Exchange, Failure, InlinePolicy, Outcome, Placement, RateLimitStatus, Reservation, Services,
    StepReport, TokenBudget,
};

use super::{
    config::{OVERHEAD_TOKENS, TokenRatelimitConfig, UNBOUNDED_TOKENS, Unit},
    routes::check_routes,
};
use crate::limits::counting::{
    Allowance, CompiledLimit, LimitHeaders, PeriodUnit as _, PolicyLabels, WeightedRequest,
};

/// The maximum output where neither the request, the step nor the model states one.
const OUTPUT_TOKENS: u64 = 4096;
/// The lowest maximum that OpenAI's responses accept.
const OUTPUT_TOKENS_MIN: u64 = 16;
/// The context window of a model that states none.
const CONTEXT_TOKENS: u64 = 200_000;
/// Running calls may return a part of their reservations long before the period ends.
const RETRY_AFTER_S_MAX: u64 = 10;

/// What differs between the policies that set budgets.
#[derive(Debug)]
pub(crate) struct BudgetKind {
    pub(crate) unit: BudgetUnit,
    pub(crate) labels: PolicyLabels,
    pub(crate) headers: LimitHeaders,
}

impl BudgetKind {
    pub(crate) fn compile(
        &'static self,
        config: TokenRatelimitConfig,
    ) -> Result<Compiled, ConfigError> {
        let (counting, needs) =
            CompiledLimit::compile(&self.labels, &config.rate, &config.sharing())?;
        let limit = Limit {
            kind: self,
            counting,
            config,
        };
        Ok(Compiled::inline(Step(Arc::new(limit)), needs))
    }

    pub(crate) fn check(
        &self,
        config: &TokenRatelimitConfig,
        placement: &Placement<'_>,
        report: &mut StepReport,
    ) {
        config.rate.check(report);
        check_routes(placement, report);
        report.budget = Some(BudgetInfo { unit: self.unit });
    }
}

#[derive(Debug)]
struct Limit {
    kind: &'static BudgetKind,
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
        let Some(AiCall::Llm(call)) = exchange.ai.as_deref_mut() else {
            return Outcome::Continue;
        };
        match (key, allowance) {
            (Ok(key), Ok(allowance)) => call.budgets.push(Arc::new(Budget {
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

impl Budget {
    async fn take(
        &self,
        exchange: &Exchange,
        services: &Services,
        weight: u64,
    ) -> (Decision, Reservation) {
        let weighted = WeightedRequest {
            limit: self.allowance.limit,
            window: self.allowance.window(),
            weight,
        };
        let request = self
            .limit
            .counting
            .limit_request(exchange, &self.key, weighted);
        Reservation::take(&services.limiter, &request).await
    }

    /// Reads the counter, by reserving the least amount and returning it.
    async fn status(&self, exchange: &Exchange, services: &Services) -> Option<RateLimitStatus> {
        let (decision, reservation) = self.take(exchange, services, 1).await;
        reservation.settle(0);
        decision.status.map(|status| RateLimitStatus {
            count: status.count.saturating_sub(decision.is_allowed.into()),
            ..status
        })
    }

    fn exceeded(&self, amount: u64, remaining: u64) -> Failure {
        let Allowance {
            limit,
            period,
            unit,
        } = self.allowance;
        let period = format!("{period} {}", unit.name().to_ascii_lowercase());
        let mut reached = match self.unit() {
            BudgetUnit::Tokens => format!(
                "{limit} tokens per {period}; this request may use up to {amount}, and {remaining} are left"
            ),
            BudgetUnit::Money => {
                let [limit, amount, remaining] = [limit, amount, remaining].map(Millionths);
                format!(
                    "{limit} per {period}; this request may cost up to {amount}, and {remaining} is left"
                )
            }
        };
        if amount > limit {
            reached.push_str(". The request is larger than the whole budget");
        }
        self.limit.counting.exceeded(&reached, &self.allowance)
    }
}

impl TokenBudget for Budget {
    fn counter(&self) -> (&str, u64) {
        (&self.key, self.allowance.limit)
    }

    fn assumptions(&self) -> Assumptions {
        let (config, limit) = (&self.limit.config, self.allowance.limit);
        // A small budget of tokens gets smaller estimates, so that calls fit into it.
        let (output, context) = match self.unit() {
            BudgetUnit::Tokens => (
                (limit / 10).clamp(OUTPUT_TOKENS_MIN, OUTPUT_TOKENS),
                CONTEXT_TOKENS.min(limit / 4),
            ),
            BudgetUnit::Money => (OUTPUT_TOKENS, CONTEXT_TOKENS),
        };
        let unbounded_tokens = u64::from(config.unbounded_input_tokens.unwrap_or(UNBOUNDED_TOKENS));
        Assumptions {
            output_tokens: config
                .default_max_output_tokens
                .map_or(output, |tokens| tokens.get().into()),
            is_output_configured: config.default_max_output_tokens.is_some(),
            unbounded_tokens,
            overhead_tokens: config
                .prompt_overhead_tokens
                .unwrap_or(OVERHEAD_TOKENS)
                .into(),
            opaque_tokens: context.max(unbounded_tokens),
            server_tool_calls: config.server_tool_calls().map(u64::from),
        }
    }

    fn unit(&self) -> BudgetUnit {
        self.limit.kind.unit
    }

    fn reserve<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        amount: u64,
    ) -> BoxFuture<'a, Result<Reservation, BudgetDenial>> {
        Box::pin(async move {
            let limit = self.allowance.limit;
            let (mut decision, reservation) = self.take(exchange, services, amount).await;
            // A limiter denies such an amount without asking the counter's owner what is left.
            if amount > limit && !decision.is_allowed {
                decision.status = self.status(exchange, services).await.or(decision.status);
            }
            if self.limit.config.add_headers && decision.status.is_some() {
                self.limit.kind.headers.set(exchange, limit, &decision);
            }
            let remaining = decision
                .status
                .map(|status| limit.saturating_sub(status.count));
            let exceeded = || self.exceeded(amount, remaining.unwrap_or_default());
            let Outcome::Fail(failure) = self.limit.counting.outcome(&decision, exceeded) else {
                return Ok(reservation);
            };
            if let Some(status) = decision.status {
                let rest_ms = status
                    .reset_ms
                    .saturating_sub(exchange.time_and_random().now_ms());
                let seconds = rest_ms.div_ceil(1000).clamp(1, RETRY_AFTER_S_MAX);
                exchange.response.headers.set(RETRY_AFTER, seconds.into());
            }
            Err(BudgetDenial { failure, remaining })
        })
    }
}

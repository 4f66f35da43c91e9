//! Compiles and runs the `policy-graphql-ratelimit` policy.

use http::StatusCode;
use tidegate_expression::Text;
use tidegate_policy::{
    ApiTypes, AsyncPolicy, BodyUse, CallerUse, Check, CompileContext, Compiled, ConfigError,
    CostEstimate, Decision, Declaration, Exchange, Failure, Outcome, Phase, PolicyKind, Progress,
    Protection, Services, StatedLimit,
};

use super::{config::GraphqlRatelimitConfig, cost::CostError, request::GraphqlRequest};
use crate::{
    limits::{
        counting::{
            Allowance, CompiledLimit, PolicyLabels, WeightedRequest, WindowConfig, stated_limit,
        },
        rate_limit::ShortUnit,
    },
    support::failures::offload_failure,
};

/// Error key used when one query costs too much.
pub const MAX_COST_KEY: &str = "GRAPHQL_RATE_LIMIT_REACH_MAX_COST";

const LABELS: PolicyLabels = PolicyLabels {
    field: "",
    suffix: ":grl",
    is_limit_in_key: true,
    policy: "graphql",
    too_many_key: "GRAPHQL_RATE_LIMIT_TOO_MANY_REQUESTS",
    exceeded_message: "Rate limit exceeded!",
    server_error_key: "GRAPHQL_RATE_LIMIT_SERVER_ERROR",
    blocked_key: "GRAPHQL_RATE_LIMIT_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "Rate limit blocked the query due to internal error",
};

/// The `policy-graphql-ratelimit` policy.
#[derive(Debug)]
pub struct GraphqlRatelimit;

impl PolicyKind for GraphqlRatelimit {
    const NAME: &'static str = "policy-graphql-ratelimit";
    const DECLARATION: Declaration = Declaration {
        api_types: ApiTypes::Http,
        phases: &[Phase::Request],
        body: BodyUse::Reads,
        protection: Protection::Limit,
        caller: CallerUse::NeedsSubscription,
    };
    const CHECKS: &'static [Check<Self::Config>] = &[Check::Limits(limits)];
    type Config = GraphqlRatelimitConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let window = window(&config);
        let (counting, mut needs) = CompiledLimit::compile(&LABELS, &window, &config.sharing())?;
        needs.request_content = true;
        let max = config.max_cost.map_or(0, |max| max.0);
        let policy = GraphqlRatelimitStep {
            counting,
            has_headers: config.add_headers,
            cost_max: (max > 0).then_some(max),
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

fn window(config: &GraphqlRatelimitConfig) -> WindowConfig<ShortUnit> {
    WindowConfig {
        limit: config.limit,
        period_time: config.period_time,
        period_time_unit: config.period_time_unit,
        ..WindowConfig::default()
    }
}

fn limits(config: &GraphqlRatelimitConfig, _: Phase) -> Vec<StatedLimit> {
    let mut limits = vec![stated_limit(&window(config), &config.sharing(), "points")];
    let max = config.max_cost.as_ref().filter(|max| max.0 > 0);
    limits.extend(max.map(|max| StatedLimit::per_request("points of cost", max.0)));
    limits
}

#[derive(Debug)]
struct GraphqlRatelimitStep {
    counting: CompiledLimit<ShortUnit>,
    has_headers: bool,
    cost_max: Option<u64>,
}

impl AsyncPolicy for GraphqlRatelimitStep {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let request = GraphqlRequest::of(exchange);
        Progress::waiting(async move {
            let weighing =
                services.run_or_offload(CostEstimate::for_bytes(request.bytes()), &(), move |()| {
                    request.cost()
                });
            match weighing.await {
                Ok(weight) => self.count(weight, exchange, services).outcome().await,
                Err(error) => offload_failure(error),
            }
        })
    }
}

impl GraphqlRatelimitStep {
    /// Counts a request with the given cost.
    fn count<'a>(
        &'a self,
        weight: Result<u64, CostError>,
        exchange: &'a mut Exchange,
        services: &Services,
    ) -> Progress<'a> {
        let weight = match weight {
            Ok(weight) => weight,
            Err(error) => {
                return Progress::fail(
                    Failure::new(StatusCode::BAD_REQUEST)
                        .with_message(Text::constant("Invalid GraphQL query"))
                        .with_cause(error),
                );
            }
        };
        if let Some(max) = self.cost_max.filter(|max| weight > *max) {
            return Progress::fail(too_expensive(weight, max));
        }
        let allowance = match self.counting.allowance(exchange) {
            Ok(allowance) => allowance,
            Err(failure) => return Progress::Done(Outcome::Fail(failure)),
        };
        let request = WeightedRequest {
            limit: allowance.limit,
            window: allowance.window(),
            weight,
        };
        self.counting
            .count_weight(exchange, services, request, move |exchange, decision| {
                self.finish(exchange, &allowance, &decision)
            })
    }

    fn finish(
        &self,
        exchange: &mut Exchange,
        allowance: &Allowance<ShortUnit>,
        decision: &Decision,
    ) -> Outcome {
        if self.has_headers {
            self.counting.set_standard_headers(
                exchange,
                allowance.limit,
                allowance.window(),
                decision,
            );
        }
        self.counting.outcome(decision, || {
            self.counting.exceeded(&allowance.describe(), allowance)
        })
    }
}

fn too_expensive(cost: u64, max: u64) -> Failure {
    let mut failure = Failure::new(StatusCode::BAD_REQUEST)
        .with_key(MAX_COST_KEY)
        .with_message(format!(
            "The query costs {cost}, at most {max} are allowed."
        ));
    failure.parameters = vec![
        (Text::constant("cost"), cost.into()),
        (Text::constant("max_cost"), max.into()),
    ];
    failure
}

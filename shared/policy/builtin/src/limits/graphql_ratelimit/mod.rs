//! `policy-graphql-ratelimit`: counts what GraphQL queries cost instead of requests.

mod config;
mod cost;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use http::StatusCode;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use tidegate_expression::Text;
use tidegate_policy::{
    AsyncPolicy, CompileContext, Compiled, ConfigError, Decision, Effort, Exchange, Failure,
    Outcome, Phase, PolicyKind, Progress, Services,
};

pub use config::GraphqlRatelimitConfig;

use crate::limits::counting::{Allowance, Counting, WindowConfig, Words};
use crate::limits::rate_limit::ShortUnit;
use crate::support::failures::internal_error;
use crate::support::half::Half;
use crate::validation::threat::media_type;
use cost::{Budget, CostError, Query, cost};

/// Key of the failure when one query costs too much.
pub const MAX_COST_KEY: &str = "GRAPHQL_RATE_LIMIT_REACH_MAX_COST";

const WORDS: Words = Words {
    member: "",
    suffix: ":grl",
    is_limit_in_key: true,
    policy: "graphql",
    too_many: "GRAPHQL_RATE_LIMIT_TOO_MANY_REQUESTS",
    exceeded: "Rate limit exceeded!",
    server_error: "GRAPHQL_RATE_LIMIT_SERVER_ERROR",
    blocked: "GRAPHQL_RATE_LIMIT_BLOCK_ON_INTERNAL_ERROR",
    blocked_message: "Rate limit blocked the query due to internal error",
};

/// Media type of a body that is a query.
const GRAPHQL: &str = "application/graphql";

/// Most queries in one batch.
const BATCH_MAX: usize = 100;

/// The kind of policy.
#[derive(Debug)]
pub struct GraphqlRatelimit;

impl PolicyKind for GraphqlRatelimit {
    const NAME: &'static str = "policy-graphql-ratelimit";
    const PHASES: &'static [Phase] = &[Phase::Request];
    type Config = GraphqlRatelimitConfig;

    fn compile(config: Self::Config, _ctx: &CompileContext<'_>) -> Result<Compiled, ConfigError> {
        let window = WindowConfig {
            limit: config.limit,
            period_time: config.period_time,
            period_time_unit: config.period_time_unit,
            ..WindowConfig::default()
        };
        let (counting, mut needs) = Counting::compile(&WORDS, &window, &config.sharing())?;
        needs.request_content = true;
        let max = config.max_cost.map_or(0, |max| max.0);
        let policy = Step {
            counting,
            has_headers: config.add_headers,
            cost_max: (max > 0).then_some(max),
        };
        Ok(Compiled::asynchronous(policy, needs))
    }
}

#[derive(Debug)]
struct Step {
    counting: Counting<ShortUnit>,
    has_headers: bool,
    cost_max: Option<u64>,
}

impl AsyncPolicy for Step {
    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        let Some(body) = Half::Request.body(exchange).cloned() else {
            let weight = cost_of_parameters(exchange);
            return self.count(weight, exchange, services);
        };
        let is_graphql = is_graphql(exchange);
        Progress::waiting(async move {
            let weighing = services.work(Effort::on(body.len()), &(), move |()| {
                cost_of_body(&body, is_graphql)
            });
            match weighing.await {
                Ok(weight) => self.count(weight, exchange, services).outcome().await,
                Err(unfinished) => internal_error(unfinished),
            }
        })
    }
}

impl Step {
    /// Counts a request that costs so much.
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
        self.counting.count_weight(
            exchange,
            services,
            (allowance.limit, allowance.window(), weight),
            move |exchange, decision| self.finish(exchange, &allowance, &decision),
        )
    }

    fn finish(
        &self,
        exchange: &mut Exchange,
        allowance: &Allowance<ShortUnit>,
        decision: &Decision,
    ) -> Outcome {
        if self.has_headers {
            let bound = (allowance.limit, allowance.window());
            self.counting.tell(exchange, bound, decision);
        }
        self.counting.outcome(decision, || {
            self.counting.exceeded(&allowance.sentence(), allowance)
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

/// Whether the body is a query, not JSON.
fn is_graphql(exchange: &Exchange) -> bool {
    let essence = Half::Request.content_type(exchange).map(media_type);
    essence.is_some_and(|kind| kind.eq_ignore_ascii_case(GRAPHQL))
}

/// What a body costs, which is a query or has some in JSON.
fn cost_of_body(body: &[u8], is_graphql: bool) -> Result<u64, CostError> {
    if is_graphql {
        let text =
            std::str::from_utf8(body).map_err(|error| CostError::Syntax(error.to_string()))?;
        let query = Query {
            text,
            operation: None,
            variables: None,
        };
        return cost(query, &mut Budget::default());
    }
    let body: Value =
        serde_json::from_slice(body).map_err(|error| CostError::Syntax(error.to_string()))?;
    let mut budget = Budget::default();
    match &body {
        Value::Array(batch) if batch.len() > BATCH_MAX => {
            Err(CostError::Syntax(format!("more than {BATCH_MAX} queries")))
        }
        Value::Array(batch) => batch.iter().try_fold(0_u64, |total, query| {
            Ok(total.saturating_add(cost_of_json(query, &mut budget)?))
        }),
        one => cost_of_json(one, &mut budget),
    }
}

fn cost_of_json(query: &Value, budget: &mut Budget) -> Result<u64, CostError> {
    let Some(text) = query.get("query").and_then(Value::as_str) else {
        return Ok(1);
    };
    let query = Query {
        text,
        operation: query.get("operationName").and_then(Value::as_str),
        variables: query.get("variables"),
    };
    cost(query, budget)
}

/// What a request without a body costs: 1 if it has no query.
fn cost_of_parameters(exchange: &Exchange) -> Result<u64, CostError> {
    let decoded = |raw: &str| {
        let raw = raw.replace('+', " ");
        percent_decode_str(&raw).decode_utf8().map(Cow::into_owned)
    };
    let query = &exchange.request.query;
    let Some(raw) = query.first("query") else {
        return Ok(1);
    };
    let invalid = |error: std::str::Utf8Error| CostError::Syntax(error.to_string());
    let text = decoded(raw).map_err(invalid)?;
    let operation = query.first("operationName").map(decoded);
    let operation = operation.transpose().map_err(invalid)?;
    let variables = query.first("variables").map(decoded);
    let variables = variables.transpose().map_err(invalid)?;
    // Variables that do not parse are not ignored: a more lenient endpoint may find page sizes in them.
    let variables = variables.filter(|variables| !variables.trim().is_empty());
    let variables = variables.map(|variables| serde_json::from_str::<Value>(&variables));
    let variables = variables
        .transpose()
        .map_err(|error| CostError::Syntax(format!("variables: {error}")))?;
    let query = Query {
        text: &text,
        operation: operation.as_deref().filter(|name| !name.is_empty()),
        variables: variables.as_ref(),
    };
    cost(query, &mut Budget::default())
}

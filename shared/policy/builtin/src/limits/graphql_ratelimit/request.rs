//! Finds the GraphQL queries of a request and sums their cost.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use serde_json::Value;
use tidegate_policy::Exchange;

use super::cost::{Budget, CostError, Query, cost};
use crate::support::half::MessageSide;
use crate::validation::threat::media_type;

/// Media type of a body that is a query.
const GRAPHQL: &str = "application/graphql";

/// Maximum number of queries in one batch.
const BATCH_MAX: usize = 100;

/// Whether the body is a query, not JSON.
pub(super) fn is_graphql(exchange: &Exchange) -> bool {
    let essence = MessageSide::Request.content_type(exchange).map(media_type);
    essence.is_some_and(|kind| kind.eq_ignore_ascii_case(GRAPHQL))
}

/// Returns the cost of a body, which is a raw query or JSON that contains queries.
pub(super) fn cost_of_body(body: &[u8], is_graphql: bool) -> Result<u64, CostError> {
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

/// Returns the cost of a request without a body: 1 if it has no query.
pub(super) fn cost_of_parameters(exchange: &Exchange) -> Result<u64, CostError> {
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

//! Finds the GraphQL queries of a request and sums their cost.

use std::borrow::Cow;

use percent_encoding::percent_decode_str;
use tidegate_json::{Document, LazyDocument, Node, View};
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
pub(super) fn cost_of_body(body: &LazyDocument, is_graphql: bool) -> Result<u64, CostError> {
    if is_graphql {
        let text = std::str::from_utf8(body.text())
            .map_err(|error| CostError::Syntax(error.to_string()))?;
        let query = Query {
            text,
            operation: None,
            variables: None,
        };
        return cost(query, &mut Budget::default());
    }
    let body = body
        .parsed()
        .map_err(|error| CostError::Syntax(error.to_string()))?
        .root();
    let mut budget = Budget::default();
    match body.view() {
        View::Array if body.children().len() > BATCH_MAX => {
            Err(CostError::Syntax(format!("more than {BATCH_MAX} queries")))
        }
        View::Array => body.children().try_fold(0_u64, |total, query| {
            Ok(total.saturating_add(cost_of_json(query, &mut budget)?))
        }),
        _ => cost_of_json(body, &mut budget),
    }
}

fn cost_of_json(query: Node<'_>, budget: &mut Budget) -> Result<u64, CostError> {
    let string = |name| match query.member(name)?.view() {
        View::String(text) => Some(text),
        _ => None,
    };
    let Some(text) = string("query") else {
        return Ok(1);
    };
    // Some servers also accept the variables as a string of JSON.
    let encoded = parse_variables(string("variables"))?;
    let encoded = encoded.as_ref().map(Document::root);
    let query = Query {
        text,
        operation: string("operationName"),
        variables: encoded.or(query.member("variables")),
    };
    cost(query, budget)
}

/// Variables that do not parse are not ignored: a more lenient endpoint may find page sizes in them.
fn parse_variables(text: Option<&str>) -> Result<Option<Document>, CostError> {
    text.filter(|text| !text.trim().is_empty())
        .map(|text| Document::parse(text.as_bytes()))
        .transpose()
        .map_err(|error| CostError::Syntax(format!("variables: {error}")))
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
    let variables = parse_variables(variables.as_deref())?;
    let query = Query {
        text: &text,
        operation: operation.as_deref().filter(|name| !name.is_empty()),
        variables: variables.as_ref().map(Document::root),
    };
    cost(query, &mut Budget::default())
}

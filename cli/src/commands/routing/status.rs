//! The gateways and routes in the output of `status`.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};
use tidegate_model::gateway::Reason;
use tidegate_proto::admin::v1::{
    GetRoutingStatusRequest, GetRoutingStatusResponse, RoutingProblem,
    gateway_service_client::GatewayServiceClient,
};
use tonic::Status;

use super::{
    kinds::{GATEWAY_KIND, ROUTE_KIND},
    traffic,
};
use crate::{
    args::{Format, Global},
    commands::client::MESSAGE_BYTES_MAX,
    connection,
    failure::Failure,
    output::{self, Column, column, wide},
};

/// The call needs a leader, and must not hold up the health of APIs while there is none.
const TIMEOUT: Duration = Duration::from_secs(5);

const COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("HEALTH", "health"),
    wide("CAUSE", "cause"),
    column("REASON", "message"),
];

/// Returns the status of a tag, or of all if it is empty.
pub(super) async fn of_tag(
    global: &Global,
    tag: &str,
) -> Result<GetRoutingStatusResponse, Failure> {
    let mut client = GatewayServiceClient::new(connection::connect(global).await?)
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let request = GetRoutingStatusRequest {
        environment: global.environment.clone(),
        tag: tag.to_owned(),
    };
    let response = tokio::time::timeout(TIMEOUT, client.get_routing_status(request)).await;
    let response =
        response.map_err(|_elapsed| Status::unavailable("the node has not responded in time"))?;
    Ok(response?.into_inner())
}

/// Returns `None` if the caller sees no gateway or route. A failed call is a warning.
pub(crate) async fn read(global: &Global) -> Option<GetRoutingStatusResponse> {
    match of_tag(global, "").await {
        Ok(status) => Some(status).filter(|status| status.gateways > 0 || status.routes > 0),
        Err(failure) if failure.is_denied() => None,
        Err(failure) => {
            output::note(&format!(
                "warning: the health of routes is unknown: {failure}"
            ));
            None
        }
    }
}

/// Prints the health of the gateway and the route with this name. Returns whether the caller sees either.
pub(crate) async fn print_named(global: &Global, name: &str) -> Result<bool, Failure> {
    let Some((tag, _)) = name.split_once('.') else {
        return Ok(false);
    };
    let mut rows = Vec::new();
    for kind in [&GATEWAY_KIND, &ROUTE_KIND] {
        let resource = match kind.client.get(global, name.to_owned()).await {
            Ok(resource) => resource,
            Err(failure) if failure.is_transient() => return Err(failure),
            Err(_) => continue,
        };
        let failing = if kind.name == ROUTE_KIND.name {
            traffic::problem(global, name, &resource).await
        } else {
            None
        };
        let status = of_tag(global, tag).await?;
        let problems: Vec<_> = status
            .problems
            .iter()
            .filter(|problem| concerns(problem, kind.name, name))
            .chain(&failing)
            .collect();
        let name = format!("{}/{name}", kind.name);
        if problems.is_empty() || matches!(global.output, Format::Json | Format::Yaml) {
            rows.push(entry(&name, &problems));
        } else {
            rows.extend(
                problems
                    .iter()
                    .map(|problem| output::merge(reason(problem), json!({"name": name}))),
            );
        }
    }
    if rows.is_empty() {
        return Ok(false);
    }
    output::list(global.output, COLUMNS, rows).map(|()| true)
}

/// Returns whether a problem of a tag applies to this resource of the tag.
pub(super) fn concerns(problem: &RoutingProblem, kind: &str, name: &str) -> bool {
    problem.kind.is_empty() || (problem.kind.eq_ignore_ascii_case(kind) && problem.name == name)
}

/// Prints the totals, and a row for each problem.
pub(crate) fn print(format: Format, status: &GetRoutingStatusResponse) -> Result<(), Failure> {
    output::line(&totals(status))?;
    if status.problems.is_empty() {
        return Ok(());
    }
    let rows = status
        .problems
        .iter()
        .map(|problem| output::merge(reason(problem), json!({"name": name(problem)})));
    output::list(format, COLUMNS, rows.collect())
}

/// Returns an entry for each object with a problem, with the same fields as that of an API.
pub(crate) fn render(status: &GetRoutingStatusResponse) -> Vec<Value> {
    let mut by_name: BTreeMap<String, Vec<&RoutingProblem>> = BTreeMap::new();
    for problem in &status.problems {
        by_name.entry(name(problem)).or_default().push(problem);
    }
    by_name
        .iter()
        .map(|(name, problems)| entry(name, problems))
        .collect()
}

fn entry(name: &str, problems: &[&RoutingProblem]) -> Value {
    json!({
        "name": name,
        "health": health(problems),
        "reasons": problems.iter().copied().map(reason).collect::<Vec<_>>(),
        "clusters": [],
        "incomplete": false,
        "id": name,
    })
}

fn totals(status: &GetRoutingStatusResponse) -> String {
    let count =
        |count: u32, noun: &str| format!("{count} {noun}{}", if count == 1 { "" } else { "s" });
    format!(
        "{} and {} on {}{}",
        count(status.gateways, "gateway"),
        count(status.routes, "route"),
        count(status.edges, "edge"),
        if status.problems.is_empty() {
            ", all programmed"
        } else {
            ", with these problems:"
        },
    )
}

pub(super) fn name(problem: &RoutingProblem) -> String {
    match problem.kind.as_str() {
        "" => format!("tag/{}", problem.tag),
        kind => format!("{kind}/{}", problem.name),
    }
}

fn health(problems: &[&RoutingProblem]) -> &'static str {
    if problems.is_empty() {
        return "healthy";
    }
    let is_down = problems
        .iter()
        .any(|problem| Reason::parse(&problem.reason) == Reason::NoEdges);
    if is_down { "down" } else { "degraded" }
}

fn reason(problem: &RoutingProblem) -> Value {
    json!({"region": null, "cause": problem.reason, "message": problem.message, "health": health(&[problem])})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problems_are_grouped_by_object_or_tag() {
        let mut status = GetRoutingStatusResponse {
            gateways: 1,
            routes: 3,
            edges: 2,
            ..GetRoutingStatusResponse::default()
        };
        assert_eq!(
            totals(&status),
            "1 gateway and 3 routes on 2 edges, all programmed"
        );
        for (kind, reason) in [
            ("route", "NoParent"),
            ("", "NoEdges"),
            ("route", "InvalidRule"),
        ] {
            status.problems.push(RoutingProblem {
                tag: "eu".to_owned(),
                kind: kind.to_owned(),
                name: "eu.shop".to_owned(),
                reason: reason.to_owned(),
                message: String::new(),
            });
        }
        let entries = render(&status);
        assert_eq!(entries[0]["name"], "route/eu.shop");
        assert_eq!(entries[0]["health"], "degraded");
        assert_eq!(entries[0]["reasons"][1]["cause"], "InvalidRule");
        assert_eq!(entries[1]["name"], "tag/eu");
        assert_eq!(entries[1]["health"], "down");
        assert_eq!(entry("route/eu.blog", &[])["health"], "healthy");
    }
}

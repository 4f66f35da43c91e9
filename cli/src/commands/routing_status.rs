//! The gateways and routes in the output of `status`.

use std::{collections::BTreeMap, time::Duration};

use serde_json::{Value, json};
use tidegate_model::gateway::Reason;
use tidegate_proto::admin::v1::{
    GetRoutingStatusRequest, GetRoutingStatusResponse, RoutingProblem,
    gateway_service_client::GatewayServiceClient,
};
use tonic::{Code, Status};

use super::apis::MESSAGE_BYTES_MAX;
use crate::{
    args::{Format, Global},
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

/// Returns `None` if the caller sees no gateway or route, or the node is too old to have any. A failed call is a warning.
pub(super) async fn read(global: &Global) -> Result<Option<GetRoutingStatusResponse>, Failure> {
    let mut client = GatewayServiceClient::new(connection::connect(global).await?)
        .max_decoding_message_size(MESSAGE_BYTES_MAX);
    let request = GetRoutingStatusRequest {
        environment: global.environment.clone(),
        tag: String::new(),
    };
    let response = tokio::time::timeout(TIMEOUT, client.get_routing_status(request)).await;
    match response
        .unwrap_or_else(|_| Err(Status::unavailable("the node has not responded in time")))
    {
        Ok(status) => Ok(Some(status.into_inner()).filter(|it| it.gateways > 0 || it.routes > 0)),
        Err(error) if matches!(error.code(), Code::PermissionDenied | Code::Unimplemented) => {
            Ok(None)
        }
        Err(error) => {
            let failure = Failure::from(error);
            output::note(&format!(
                "warning: the health of routes is unknown: {failure}"
            ));
            Ok(None)
        }
    }
}

/// Prints the totals, and a row for each problem.
pub(super) fn print(format: Format, status: &GetRoutingStatusResponse) -> Result<(), Failure> {
    output::line(&totals(status))?;
    if status.problems.is_empty() {
        return Ok(());
    }
    let rows = status
        .problems
        .iter()
        .map(|it| output::merge(reason(it), json!({"name": name(it)})));
    output::list(format, COLUMNS, rows.collect())
}

/// Returns an entry for each object with a problem, with the same fields as that of an API.
pub(super) fn render(status: &GetRoutingStatusResponse) -> Vec<Value> {
    let mut by_name: BTreeMap<String, Vec<&RoutingProblem>> = BTreeMap::new();
    for problem in &status.problems {
        by_name.entry(name(problem)).or_default().push(problem);
    }
    let entries = by_name.iter().map(|(name, problems)| {
        json!({
            "name": name,
            "health": health(problems),
            "reasons": Vec::from_iter(problems.iter().copied().map(reason)),
            "clusters": [],
            "incomplete": false,
            "id": name,
        })
    });
    entries.collect()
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

fn name(problem: &RoutingProblem) -> String {
    match problem.kind.as_str() {
        "" => format!("tag/{}", problem.tag),
        kind => format!("{kind}/{}", problem.name),
    }
}

fn health(problems: &[&RoutingProblem]) -> &'static str {
    let is_down = problems
        .iter()
        .any(|it| Reason::parse(&it.reason) == Reason::NoEdges);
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
    }
}

//! The gateway and route resource kinds.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_model::{
    document::managed_by,
    gateway::{CONTROLLER_MANAGER_PREFIX, GATEWAY, Gateway, ROUTE, Route, RoutingStatus},
};
use tidegate_proto::admin::v1::Resource;

use crate::{
    commands::client::{Kind, PlainClient},
    output::{self, Column, column, wide},
};

pub(crate) const GATEWAY_KIND: Kind = Kind {
    aliases: &["gateways"],
    completes: true,
    folder: Some("gateways"),
    plain: Some(&GATEWAY),
    ..Kind::new(GATEWAY.name(), GATEWAY_COLUMNS, &GATEWAYS)
};

pub(crate) const ROUTE_KIND: Kind = Kind {
    aliases: &["routes"],
    completes: true,
    folder: Some("routes"),
    plain: Some(&ROUTE),
    ..Kind::new(ROUTE.name(), ROUTE_COLUMNS, &ROUTES)
};

const GATEWAYS: PlainClient = PlainClient {
    kind: &GATEWAY,
    summarise: gateway,
};

const ROUTES: PlainClient = PlainClient {
    kind: &ROUTE,
    summarise: route,
};

const GATEWAY_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    wide("TAG", "tag"),
    column("PORTS", "ports"),
    wide("BOUND PORTS", "boundPorts"),
    wide("HOSTS", "hosts"),
    column("EDGES", "edges"),
    column("STATE", "state"),
    column("PROBLEM", "problem"),
];

const ROUTE_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    wide("TAG", "tag"),
    wide("NAMESPACE", "namespace"),
    column("GATEWAYS", "gateways"),
    column("HOSTS", "hosts"),
    column("APIS", "apis"),
    wide("RULES", "ruleCount"),
    wide("EDGES", "edges"),
    column("STATE", "state"),
    column("PROBLEM", "problem"),
];

pub(crate) fn is_routing(kind: &Kind) -> bool {
    [GATEWAY.name(), ROUTE.name()].contains(&kind.name)
}

/// Returns the manager of a rendered resource that comes from Kubernetes.
pub(crate) fn controller(resource: &Value) -> Option<&str> {
    managed_by(resource.get("document")?)
        .filter(|manager| manager.starts_with(CONTROLLER_MANAGER_PREFIX))
}

/// Drops the listed resources that come from Kubernetes. Applying a copy of them would bring back old routes.
pub(crate) fn exportable(kind: &Kind, mut rows: Vec<Value>) -> Vec<Value> {
    let count = rows.len();
    if is_routing(kind) {
        rows.retain(|row| controller(row).is_none());
    }
    if rows.len() < count {
        output::note(&format!(
            "note: {}s from Kubernetes are left out, since its controller restores them",
            kind.name
        ));
    }
    rows
}

fn gateway(resource: &Resource, document: &Value) -> Value {
    let Gateway { tag, ports, .. } = Gateway::read(document).unwrap_or_default();
    let listeners = ports.iter().flat_map(|port| &port.listeners);
    let summary = json!({
        "tag": tag,
        "ports": ports.iter().map(|port| port.port).collect::<Vec<_>>(),
        "boundPorts": ports.iter().map(|port| port.bound()).collect::<Vec<_>>(),
        "hosts": listeners.map(|listener| listener.host.as_deref().unwrap_or("*")).collect::<BTreeSet<_>>(),
    });
    output::merge(summary, status(resource))
}

fn route(resource: &Resource, document: &Value) -> Value {
    let route = Route::read(document).unwrap_or_default();
    let hosts = route.parents.iter().flat_map(|parent| {
        let any = parent.hosts.is_empty().then_some("*");
        parent.hosts.iter().map(String::as_str).chain(any)
    });
    let summary = json!({
        "tag": route.tag,
        "namespace": route.namespace,
        "gateways": route.parents.iter().map(|parent| &parent.gateway).collect::<BTreeSet<_>>(),
        "hosts": hosts.collect::<BTreeSet<_>>(),
        "apis": route.apis().collect::<BTreeSet<_>>(),
        "ruleCount": route.rules.len(),
    });
    output::merge(summary, status(resource))
}

fn status(resource: &Resource) -> Value {
    let status: RoutingStatus = serde_json::from_str(&resource.status).unwrap_or_default();
    let problems = status
        .problems
        .iter()
        .map(|problem| json!({"reason": problem.reason.as_str(), "message": problem.message}));
    json!({
        "state": status.state.as_str(),
        "edges": status.edges,
        "problem": status.problems.first().map(|problem| &problem.message),
        "problems": problems.collect::<Vec<_>>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resource(status: &Value) -> Resource {
        Resource {
            status: status.to_string(),
            ..Resource::default()
        }
    }

    #[test]
    fn an_export_has_no_routes_from_kubernetes() {
        let rows = ["gateway-api/eu", "git", ""].map(|manager| {
            let mut document = json!({});
            tidegate_model::document::set_manager(&mut document, None, manager).unwrap();
            json!({"document": document})
        });
        assert_eq!(exportable(&ROUTE_KIND, rows.to_vec()), rows[1..]);
    }

    #[test]
    fn a_route_shows_each_value_once_and_its_first_problem() {
        let document = json!({
            "name": "eu.shop", "tag": "eu", "namespace": "shop",
            "parents": [
                {"gateway": "eu.main", "listener": "a", "hosts": ["shop.test"]},
                {"gateway": "eu.main", "listener": "b"},
            ],
            "rules": [{"api": "orders"}, {"api": "orders"}],
        });
        let problems =
            ["first", "second"].map(|message| json!({"reason": "NoParent", "message": message}));
        let row = route(
            &resource(&json!({"state": "degraded", "problems": problems})),
            &document,
        );
        assert_eq!(row["gateways"], json!(["eu.main"]));
        assert_eq!(row["hosts"], json!(["*", "shop.test"]));
        assert_eq!(row["apis"], json!(["orders"]));
        assert_eq!(row["state"], "degraded");
        assert_eq!(row["problem"], "first");
    }

    #[test]
    fn a_gateway_shows_public_and_bound_ports() {
        let port = json!({"port": 80, "boundPort": 10_000, "listeners": [{"name": "web"}]});
        let stored = resource(&json!({"state": "programmed", "edges": 2}));
        let row = gateway(&stored, &json!({"tag": "eu", "ports": [port]}));
        assert_eq!(row["ports"], json!([80]));
        assert_eq!(row["boundPorts"], json!([10_000]));
        assert_eq!(row["edges"], 2);
        assert!(row["problem"].is_null());
    }
}

//! The guide in one cluster, and what happens to its route when backends, the API or the control plane change.

use std::net::SocketAddr;

use anyhow::ensure;
use serde_json::json;
use tidegate_testkit::{
    gateway_api::{deploy_backend, replace_pods},
    http,
};

use super::fixture::{KEY_HEADER, await_condition, await_status, guide, require_key, with_route};
use crate::helm::cluster::{
    fixture::{Operator, retry},
    traffic::without_failed_requests,
};

const ROUTE: &str = "httproute/orders";

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn the_guide_leads_to_a_route_with_a_key_that_fails_closed() -> anyhow::Result<()> {
    with_route(|operator, gateway| {
        let key = require_key(operator, gateway)?;
        let headers = [(KEY_HEADER, key.as_str())];
        retry("the rule in the statistics", || {
            let output = operator.sh(&guide("Status")?)?;
            ensure!(output.contains("eu.shop.http.orders/0"), "{output}");
            Ok(())
        })?;

        operator.sh("tidegate stop orders --yes")?;
        await_status(gateway, &headers, 500)?;
        await_condition(operator, ROUTE, "ResolvedRefs=False ApiUnavailable")?;
        operator.sh("tidegate start orders")?;
        await_status(gateway, &headers, 200)?;

        operator.sh("sed -i s/shop/other/ orders.yaml
            tidegate apply -f orders.yaml --deploy --allow-breaking")?;
        await_status(gateway, &headers, 500)?;
        await_condition(operator, ROUTE, "ResolvedRefs=False RefNotPermitted")?;

        operator.sh("kubectl -n shop delete httproute/orders")?;
        await_status(gateway, &headers, 404)
    })
}

#[test]
#[ignore = "starts a Kubernetes cluster"]
fn no_request_fails_while_routes_pods_and_nodes_change() -> anyhow::Result<()> {
    with_route(|operator, gateway| {
        for backend in ["blue", "green"] {
            deploy_backend(operator.cluster, "shop", backend)?;
        }
        without_failed_requests(gateway, "/orders/7", || {
            for backend in ["blue", "green", "blue"] {
                set_backend(operator, backend)?;
                await_backend(gateway, backend)?;
            }
            replace_pods(operator.cluster, "shop", "blue")?;
            operator.sh("kubectl delete pods -l app.kubernetes.io/component=gateway-controller")?;
            a_change_waits_for_the_control_plane(operator, gateway)
        })
    })
}

fn a_change_waits_for_the_control_plane(
    operator: &Operator<'_>,
    gateway: SocketAddr,
) -> anyhow::Result<()> {
    operator.sh(
        "nodes=$(kubectl get pods -l app.kubernetes.io/component=control -o name)
        kubectl scale statefulset/tidegate-control --replicas 0
        kubectl wait $nodes --for delete --timeout 5m",
    )?;
    set_backend(operator, "green")?;
    await_condition(
        operator,
        ROUTE,
        "tidegate.io/Programmed=False ControlPlaneUnreachable",
    )?;
    await_condition(
        operator,
        "gatewayclass/tidegate",
        "tidegate.io/Synced=False",
    )?;
    // Edges follow pods without the control plane.
    replace_pods(operator.cluster, "shop", "blue")?;

    operator.sh("kubectl scale statefulset/tidegate-control --replicas 3")?;
    await_backend(gateway, "green")?;
    await_condition(operator, ROUTE, "tidegate.io/Programmed=True")
}

fn set_backend(operator: &Operator<'_>, name: &str) -> anyhow::Result<()> {
    let patch =
        json!([{"op": "replace", "path": "/spec/rules/0/backendRefs/0/name", "value": name}]);
    operator.sh(&format!(
        "kubectl -n shop patch {ROUTE} --type json -p '{patch}'"
    ))?;
    Ok(())
}

fn await_backend(gateway: SocketAddr, name: &str) -> anyhow::Result<()> {
    retry(&format!("a response of {name}"), || {
        let echo = http::get(gateway, "/orders/7")?.json()?;
        ensure!(echo["service"] == name, "{echo}");
        Ok(())
    })
}

//! Gateways and routes without Kubernetes.

use std::net::TcpListener;

use anyhow::ensure;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http};

use crate::definitions::TIDEGATE;

fn manifests(port: u16, backend: u16) -> String {
    format!(
        "apiVersion: tidegate/v2
kind: Gateway
metadata: {{name: eu.main}}
spec: {{tag: eu, ports: [{{port: {port}, listeners: [{{name: web}}]}}]}}
---
apiVersion: tidegate/v2
kind: Route
metadata: {{name: eu.shop}}
spec:
  tag: eu
  namespace: shop
  parents: [{{gateway: eu.main, listener: web}}]
  rules:
    - name: open
      backends: [{{upstream: {{target: {{address: {{host: 127.0.0.1, port: {backend}}}}}}}}}]
    - matches: [{{path: {{prefix: /orders}}}}]
      api: orders
      backends: [{{upstream: {{target: {{address: {{host: 127.0.0.1, port: {backend}}}}}}}}}]
"
    )
}

const API: &str = "apiVersion: tidegate/v2
kind: Api
metadata: {name: orders}
spec:
  tags: [eu]
  listeners: [{type: route, allow: [{cluster: eu, namespaces: [shop]}]}]
  plans: [{name: Partners, security: api-key}]
";

/// Waits until a command prints `expected`, in any letter case and whatever its exit code.
fn await_output(system: &System, arguments: &[&str], expected: &str) -> anyhow::Result<()> {
    eventually(expected, TEST_TIMEOUT, || {
        let output = system.run(arguments)?;
        ensure!(
            output.stdout.to_lowercase().contains(expected),
            "{output:?}"
        );
        Ok(true)
    })
}

#[test]
fn routes_serve_and_appear_in_get_status_and_statistics() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edge-tags", "eu"])?;
    let upstream = Upstream::start("backend")?;
    let busy = TcpListener::bind((system.edge(0)?.ip(), 0))?;
    let gateway = busy.local_addr()?;
    let file = system.write(
        "routes.yaml",
        &manifests(gateway.port(), upstream.address().port()),
    )?;
    system.ok(&["apply", "-f", &file])?;
    await_output(&system, &["get", "gateways"], "degraded")?;
    drop(busy);
    await_output(&system, &["get", "gateways"], "programmed")?;

    let await_status = |path: &str, status: u16| {
        eventually(path, TEST_TIMEOUT, || {
            Ok(http::get(gateway, path)?.status == status)
        })
    };
    await_status("/stock", 200)?;
    assert_eq!(http::get(gateway, "/orders")?.status, 500);
    await_output(&system, &["status", "-o", "json"], "route/eu.shop")?;
    system.deploy("orders.yaml", API)?;
    await_status("/orders", 401)?;
    await_output(&system, &["get", "routes"], "programmed")?;
    assert_eq!(upstream.requests(), 1);

    for (api, rule) in [("gateway:eu.main", "eu.shop/open"), ("orders", "eu.shop/1")] {
        await_output(&system, &["stats", api, "--by", "path"], rule)?;
    }
    system.ok(&["delete", "route", "eu.shop", "--yes"])?;
    await_status("/stock", 404)
}

//! What commands say about gateways and routes.

use std::net::TcpListener;

use serde_json::json;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

use super::impact::words;
use crate::{
    definitions::TIDEGATE,
    users::caller::{self, Caller},
};

const API: &str = "apiVersion: tidegate/v2
kind: Api
metadata: {name: orders}
spec:
  tags: [eu]
  listeners: [{type: route, allow: [{cluster: eu, namespaces: [shop]}]}]
  plans: [{name: Partners, security: api-key}]
";

const GATEWAY: &str = "apiVersion: tidegate/v2
kind: Gateway
metadata: {name: eu.main}
spec: {tag: eu, ports: [{port: PORT, listeners: [{name: web}]}]}
";

const ROUTE: &str = "apiVersion: tidegate/v2
kind: Route
metadata: {name: eu.shop}
spec:
  tag: eu
  namespace: shop
  parents: [{gateway: eu.main, listener: web}]
  rules:
    - matches: [{path: {prefix: /orders}}]
      api: orders
      backends: [{upstream: {target: {address: {host: 127.0.0.1, port: 1}}}}]
";

#[test]
fn apply_waits_for_routes_and_status_finds_them_by_name() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edge-tags", "eu"])?;
    let busy = TcpListener::bind((system.edge(0)?.ip(), 0))?;
    let address = busy.local_addr()?;
    let gateway = system.write(
        "gateway.yaml",
        &GATEWAY.replace("PORT", &address.port().to_string()),
    )?;
    let error = system.fails(&["apply", "-f", &gateway, "--deploy", "--wait"])?;
    assert!(error.contains("cannot listen"), "{error}");
    let status = system.json(&words("status eu.main"))?;
    assert_eq!(status[0]["name"], "gateway/eu.main");
    assert_eq!(status[0]["reasons"][0]["cause"], "EdgeRejected");
    drop(busy);
    eventually("the port opens", TEST_TIMEOUT, || {
        Ok(system.json(&words("status eu.main"))?[0]["health"] == "healthy")
    })?;

    system.deploy("orders.yaml", API)?;
    let route = system.write("route.yaml", &ROUTE.replace("web", "absent"))?;
    let apply = ["apply", "-f", &route, "--deploy", "--wait"];
    assert!(system.fails(&apply)?.contains("route/eu.shop"));
    assert!(system.ok(&words("status eu.shop"))?.contains("degraded"));
    system.write("route.yaml", ROUTE)?;
    system.ok(&apply)?;
    assert_eq!(http::get(address, "/orders")?.status, 401);
    let status = system.json(&words("status eu.shop"))?;
    assert_eq!(status[0]["name"], "route/eu.shop");
    assert_eq!(status[0]["health"], "healthy");
    assert!(system.fails(&words("status eu.none"))?.contains("eu.none"));

    system.write("route.yaml", &ROUTE.replace("api: orders", "name: open"))?;
    system.ok(&["apply", "-f", &route, "--allow-breaking"])?;
    eventually("status shows the failing backend", TEST_TIMEOUT, || {
        http::get(address, "/orders")?;
        Ok(system
            .ok(&words("status eu.shop"))?
            .contains("requests fail"))
    })
}

#[test]
fn describe_export_and_delete_account_for_routes() -> anyhow::Result<()> {
    let system = caller::start()?;
    let admin = Caller::admin(&system)?;
    let ada = admin.publisher("ada")?;
    ada.apply(API, "--deploy")?;
    let routing = format!("{}---\n{ROUTE}", GATEWAY.replace("PORT", "8000"));
    admin.apply(&routing, "--managed-by gateway-api/eu")?;

    let described = ada.json("describe api orders")?;
    assert_eq!(described["addresses"]["gateways"], json!([]));
    assert_eq!(
        described["addresses"]["routes"],
        json!([{"tag": "eu", "urls": ["http://*:8000/orders"]}])
    );
    assert!(admin.ok("describe api orders")?.contains("eu.shop"));

    let folder = system.data_dir().join("export");
    let exported = ada.json(&format!("export --all {}", folder.display()))?;
    assert!(
        !exported["leftOut"].to_string().contains("GATEWAY"),
        "{exported}"
    );

    let preview = admin.json("delete route eu.shop --dry-run")?;
    assert_eq!(preview["findings"][0]["code"], "route-vanishes");
    let deleted = system.run(&words("delete gateway eu.main"))?;
    for expected in ["managed by gateway-api/eu", "It has 1 route."] {
        assert!(deleted.stderr.contains(expected), "{deleted:?}");
    }
    assert_eq!(admin.json("delete route eu.shop")?["findings"], json!([]));
    Ok(())
}

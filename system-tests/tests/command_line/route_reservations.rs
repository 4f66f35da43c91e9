//! Edges and the control plane agree on who gets the requests of a suspended rule.

use std::net::TcpListener;

use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

use crate::definitions::TIDEGATE;

fn manifest(kind: &str, name: &str, spec: &Value) -> Value {
    json!({"apiVersion": "tidegate/v2", "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn api(namespaces: &[&str]) -> Value {
    let spec = json!({
        "tags": ["eu"],
        "listeners": [{"type": "route", "allow": [{"cluster": "eu", "namespaces": namespaces}]}],
        "plans": [{"name": "Partners", "security": "api-key"}],
    });
    manifest("Api", "orders", &spec)
}

/// Returns a route that redirects. That of `shop` needs a key.
fn route(namespace: &str, matches: &Value) -> Value {
    let mut rule = json!({"matches": matches, "filters": {"redirect": {"host": "other.test"}}});
    if namespace == "shop" {
        rule["api"] = "orders".into();
    }
    let parents = json!([{"gateway": "eu.main", "listener": "web"}]);
    let spec = json!({"tag": "eu", "namespace": namespace, "parents": parents, "rules": [rule]});
    manifest("Route", &format!("eu.{namespace}"), &spec)
}

fn prefix(path: &str) -> Value {
    json!({"path": {"prefix": path}})
}

#[test]
fn a_large_suspended_rule_leaves_only_the_requests_of_the_earlier_rule() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edge-tags", "eu"])?;
    let address = TcpListener::bind((system.edge(0)?.ip(), 0))?.local_addr()?;
    let apply = |document: Value| {
        let file = system.write("document.json", &document.to_string())?;
        system.ok(&["apply", "-f", &file, "--deploy", "--allow-breaking"])
    };
    let expect = |statuses: [u16; 3]| {
        eventually(&format!("responses are {statuses:?}"), TEST_TIMEOUT, || {
            let found = ["/docs/62", "/cart/7", "/stock"]
                .map(|path| http::get(address, path).ok().map(|it| it.status));
            Ok(found == statuses.map(Some))
        })
    };
    let ports = json!([{"port": address.port(), "listeners": [{"name": "web"}]}]);
    let pages = (0..63).map(|it| prefix(&format!("/docs/{it}")));
    let headers = (0..63).map(|it| json!({"headers": [{"name": format!("h{it}"), "value": "v"}]}));
    for document in [
        manifest("Gateway", "eu.main", &json!({"tag": "eu", "ports": ports})),
        api(&["shop", "docs"]),
        route("docs", &pages.collect()),
        route("shop", &json!([prefix("/cart")])),
        route("blog", &json!([prefix("/cart/7")])),
        // Its matches are later than that of `blog`, but it has protected those requests all along.
        route("shop", &headers.chain([prefix("/")]).collect()),
    ] {
        apply(document)?;
    }
    expect([302, 401, 401])?;
    apply(api(&["shop"]))?;
    expect([302, 500, 500])?;
    apply(api(&["shop", "docs"]))?;
    expect([302, 401, 401])
}

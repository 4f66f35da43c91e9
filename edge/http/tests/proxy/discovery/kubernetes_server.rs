//! Kubernetes: a real API server. It rejects loopback endpoints, so these have addresses for documentation and get no
//! traffic.

use serde_json::{Value, json};
use tidegate_edge_core::watch::discovery_report::report;
use tidegate_testkit::{Kubernetes, TEST_TIMEOUT, eventually};

use super::support::discovered;
use crate::edge::Edge;

fn slice(name: &str, service: &str, endpoints: &Value) -> Value {
    json!({"metadata": {"name": name, "labels": {"kubernetes.io/service-name": service}},
           "addressType": "IPv4", "endpoints": endpoints, "ports": [{"name": "http", "port": 8080}]})
}

#[test]
fn follows_the_slices_of_a_service() -> anyhow::Result<()> {
    let server = Kubernetes::shared()?;
    let namespace = server.namespace()?;
    let rule = json!({"apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], "verbs": ["list", "watch"]});
    let account = server.service_account(&namespace, "edge", &rule)?;
    let slices = format!("/apis/discovery.k8s.io/v1/namespaces/{namespace}/endpointslices");
    let create = |slice: Value| server.call("POST", &slices, Some(&slice));
    let at = |address: &str| json!([{"addresses": [address]}]);
    create(slice("web-1", "web", &at("192.0.2.1")))?;
    create(slice("web-empty", "web", &Value::Null))?;
    create(slice("other", "other", &at("192.0.2.9")))?;

    let configuration = json!({"url": server.url(), "namespace": namespace, "service": "web",
                               "tokenFile": account.token_file, "caFile": server.ca_file()});
    let edge = Edge::serving(vec![discovered(
        "kubernetes-service-discovery",
        &configuration,
    )]);
    let expect = |expected: &[&str]| {
        eventually(&format!("{expected:?}"), TEST_TIMEOUT, || {
            let report = report(&*edge.live).remove(0);
            let found = report.instances.iter().map(|found| found.address.as_str());
            anyhow::ensure!(found.eq(expected.iter().copied()), "{report:?}");
            Ok(true)
        })
    };
    expect(&["192.0.2.1:8080"])?;
    create(slice("web-2", "web", &at("192.0.2.2")))?;
    expect(&["192.0.2.1:8080", "192.0.2.2:8080"])?;
    let not_ready = json!([{"addresses": ["192.0.2.1"], "conditions": {"ready": false}}]);
    let not_ready = slice("web-1", "web", &not_ready);
    server.call("PUT", &format!("{slices}/web-1"), Some(&not_ready))?;
    expect(&["192.0.2.2:8080"])?;
    server.call("DELETE", &format!("{slices}/web-2"), None)?;
    expect(&[])
}

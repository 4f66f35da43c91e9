use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::{Value, json};
use tidegate_model::api::{DiscoverySource, KUBERNETES_DISCOVERY, Service};

use super::{slices::Slices, token::bearer};
use crate::{discovery::Instance, token_rule::TokenRule};

fn slice(name: &str, endpoints: &Value, ports: &Value) -> EndpointSlice {
    let object = json!({"metadata": {"name": name, "resourceVersion": "5"},
                        "addressType": "IPv4", "endpoints": endpoints, "ports": ports});
    serde_json::from_value(object).unwrap()
}

fn found(slices: &Slices) -> Vec<String> {
    let instances = slices.instances();
    let texts = instances
        .iter()
        .map(|Instance { host, port, .. }| format!("{host}:{port}"));
    texts.collect()
}

#[test]
fn endpoints_that_are_ready_count_once() {
    let endpoints = json!([
        {"addresses": ["10.0.0.1", "10.9.0.1"], "conditions": {"ready": true}},
        {"addresses": ["10.0.0.2"], "conditions": {"ready": false, "serving": true, "terminating": true}},
        {"addresses": ["10.0.0.3"], "conditions": {}},
        {"addresses": ["10.0.0.4"]},
        {"addresses": []},
    ]);
    let ports = json!([{"name": "http", "port": 8080, "protocol": "TCP"}]);
    let mut slices = Slices::new(None);
    slices.put(slice("a", &endpoints, &ports)).unwrap();
    let moved = json!([{"addresses": ["10.0.0.1"]}]);
    slices.put(slice("b", &moved, &ports)).unwrap();
    assert_eq!(
        found(&slices),
        ["10.0.0.1:8080", "10.0.0.3:8080", "10.0.0.4:8080"]
    );
    slices.remove(&slice("a", &json!(null), &json!(null)));
    assert_eq!(found(&slices), ["10.0.0.1:8080"]);
}

#[test]
fn a_port_is_chosen_by_name_or_number() {
    let endpoints = json!([{"addresses": ["10.0.0.1"]}]);
    let ports = json!([
        {"name": "dns", "port": 53, "protocol": "UDP"},
        {"name": "http", "port": 8080, "protocol": "TCP"},
        {"name": "admin", "port": 9090},
    ]);
    for (wanted, expected) in [
        ("admin", Some("10.0.0.1:9090")),
        ("9090", Some("10.0.0.1:9090")),
        ("dns", None),
        ("none", None),
    ] {
        let mut slices = Slices::new(Some(wanted.into()));
        slices.put(slice("a", &endpoints, &ports)).unwrap();
        let expected: Vec<&str> = expected.into_iter().collect();
        assert_eq!(found(&slices), expected, "{wanted:?}");
    }
    let error = Slices::new(None).put(slice("a", &endpoints, &ports));
    let expected = "the service has several ports; set `port` to one of admin (9090), http (8080)";
    assert_eq!(error.unwrap_err().to_string(), expected);
}

#[test]
fn only_a_file_with_one_token_is_sent() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let header = |content: &str| {
        std::fs::write(&file, content).unwrap();
        bearer(file.path().to_str().unwrap()).ok()
    };
    for content in ["u-1:a.b_c=", "u-1:a.b_c=\n", "\u{feff}u-1:a.b_c=\r\n"] {
        assert_eq!(header(content).unwrap(), "Bearer u-1:a.b_c=");
    }
    let long = "a".repeat(64 * 1024 + 1);
    for content in ["\n", "{\"key\":\"a\"}", "key = a", "a\nb", "\u{e9}", &long] {
        assert_eq!(header(content), None, "{content}");
    }
}

#[test]
fn a_token_goes_only_to_the_verified_own_cluster_or_a_listed_url() {
    let rule = TokenRule::Listed(["https://listed.test:6443/".to_owned()].into());
    let with_token = |url: &str| json!({"url": url, "tokenFile": "token"});
    for (mut configuration, is_allowed) in [
        (json!({}), true),
        (json!({"tokenFile": "token"}), true),
        (json!({"caFile": "other.pem"}), false),
        (json!({"ssl": {"trustAll": true}}), false),
        (json!({"ssl": {"hostnameVerifier": false}}), false),
        (json!({"url": "https://other.test"}), true),
        (with_token("https://other.test"), false),
        (with_token("http://kubernetes.default.svc"), false),
        (with_token("https://listed.test:6443"), true),
        (with_token("http://listed.test:6443"), false),
        (with_token("https://listed.test:6443@other.test"), false),
        (with_token("https://listed.test:6443/proxy"), false),
    ] {
        configuration["service"] = json!("web");
        let service = Service {
            kind: KUBERNETES_DISCOVERY.to_owned(),
            enabled: true,
            override_configuration: false,
            configuration,
        };
        let DiscoverySource::Kubernetes(source) = service.discovery().unwrap().source else {
            panic!("not Kubernetes");
        };
        assert_eq!(rule.allows(&source), is_allowed, "{source:?}");
        assert!(TokenRule::Any.allows(&source));
    }
}

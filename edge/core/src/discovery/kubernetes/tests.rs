use k8s_openapi::api::discovery::v1::EndpointSlice;
use serde_json::{Value, json};
use tidegate_model::api::{DiscoverySource, KUBERNETES_DISCOVERY, PortRenames, Service};

use super::{
    port::PortSelector,
    slices::{SERVICE_LABEL, Slices},
    token::bearer,
};
use crate::{discovery::Instance, token_rule::TokenRule};

fn slice(name: &str, endpoints: &Value, ports: &Value) -> EndpointSlice {
    let object = json!({"metadata": {"name": name, "labels": {SERVICE_LABEL: "web"}},
                        "addressType": "IPv4", "endpoints": endpoints, "ports": ports});
    serde_json::from_value(object).unwrap()
}

fn named(port: Option<&str>) -> PortSelector {
    PortSelector::new(port, PortRenames::Reported)
}

fn found(slices: &Slices, port: Option<&str>) -> Vec<String> {
    let port = &mut named(port);
    let instances = slices.instances("web", port).unwrap();
    let texts = instances
        .iter()
        .map(|Instance { host, port, .. }| format!("{host}:{port}"));
    texts.collect()
}

#[test]
fn endpoints_that_are_ready_count_once() {
    let endpoints = json!([
        {"addresses": ["10.0.0.1", "10.9.0.1"], "conditions": {"ready": true}},
        {"addresses": ["10.0.0.2"], "conditions": {"ready": false, "serving": false, "terminating": true}},
        {"addresses": ["10.0.0.3"], "conditions": {}},
        {"addresses": ["10.0.0.4"]},
        {"addresses": []},
    ]);
    let ports = json!([{"name": "http", "port": 8080, "protocol": "TCP"}]);
    let mut slices = Slices::default();
    slices.put(&slice("a", &endpoints, &ports));
    let moved = json!([{"addresses": ["10.0.0.1"]}]);
    slices.put(&slice("b", &moved, &ports));
    assert_eq!(
        found(&slices, None),
        ["10.0.0.1:8080", "10.0.0.3:8080", "10.0.0.4:8080"]
    );
    slices.remove(&slice("a", &json!(null), &json!(null)));
    assert_eq!(found(&slices, None), ["10.0.0.1:8080"]);
}

#[test]
fn a_slice_changes_only_the_services_of_its_labels() {
    let endpoints = json!([{"addresses": ["10.0.0.1"]}]);
    let mut slice = slice("a", &endpoints, &json!([{"port": 80}]));
    let mut slices = Slices::default();
    slices.put(&slice);
    let version = slices.version("web");
    slice.metadata.labels = Some([(SERVICE_LABEL.to_owned(), "other".to_owned())].into());
    for (name, is_kept) in [("b", true), ("a", false)] {
        slice.metadata.name = Some(name.to_owned());
        slices.put(&slice);
        assert_eq!(slices.version("web") == version, is_kept);
        assert_eq!(found(&slices, None).len(), usize::from(is_kept));
    }
}

#[test]
fn a_port_is_chosen_by_name_or_number() {
    let endpoints = json!([{"addresses": ["10.0.0.1"]}]);
    let ports = json!([
        {"name": "dns", "port": 53, "protocol": "UDP"},
        {"name": "http", "port": 8080, "protocol": "TCP"},
        {"name": "admin", "port": 9090},
    ]);
    let mut slices = Slices::default();
    slices.put(&slice("a", &endpoints, &ports));
    slices.put(&slice("b", &endpoints, &json!([{"port": 81}])));
    for wanted in ["admin", "9090"] {
        assert_eq!(found(&slices, Some(wanted)), ["10.0.0.1:9090"], "{wanted}");
    }
    for wanted in ["dns", "htpp", "80"] {
        let error = slices
            .instances("web", &mut named(Some(wanted)))
            .unwrap_err()
            .to_string();
        assert!(
            error.ends_with("one of 81, admin (9090), http (8080)"),
            "{error}"
        );
        assert!(
            slices
                .instances("absent", &mut named(Some(wanted)))
                .unwrap()
                .is_empty()
        );
    }
    let error = slices.instances("web", &mut named(None));
    let expected = "the service has several ports; set `port` to one of admin (9090), http (8080)";
    assert_eq!(error.unwrap_err().to_string(), expected);
}

#[test]
fn only_a_route_follows_a_renamed_port() {
    let followed = |target_port| PortRenames::Followed { target_port };
    let all = [PortRenames::Reported, followed(None), followed(Some(1))];
    for (ports, expected) in [
        ([("new", 1), ("b", 2)], [None, Some(1), Some(1)]),
        ([("b", 1), ("a", 2)], [Some(2), Some(2), Some(1)]),
        ([("a", 3), ("b", 2)], [Some(3), Some(3), Some(3)]),
        ([("c", 3), ("b", 2)], [None, None, None]),
    ] {
        let selected = all.map(|renames| {
            let (mut selector, mut slices) =
                (PortSelector::new(Some("a"), renames), Slices::default());
            let [_, after] = [[("a", 1), ("b", 2)], ports].map(|ports| {
                let ports = ports.map(|(name, port)| json!({"name": name, "port": port}));
                slices.put(&slice(
                    "a",
                    &json!([{"addresses": ["10.0.0.1"]}]),
                    &json!(ports),
                ));
                Some(slices.instances("web", &mut selector).ok()?[0].port)
            });
            after
        });
        assert_eq!(selected, expected, "{ports:?}");
    }
}

#[test]
fn a_pod_without_the_named_port_gets_no_requests_on_the_same_number() {
    let mut selector = PortSelector::new(Some("web"), PortRenames::Followed { target_port: None });
    let mut slices = Slices::default();
    for (name, address) in [("web", "10.0.0.1"), ("admin", "10.0.0.2")] {
        let ports = json!([{"name": name, "port": 8080}]);
        slices.put(&slice(name, &json!([{"addresses": [address]}]), &ports));
        assert_eq!(slices.instances("web", &mut selector).unwrap().len(), 1);
    }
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

//! Clients behind proxies, and the forwarded headers that endpoints receive.

use serde_json::json;
use tidegate_edge_http::{
    WorkerSettings,
    forwarded_headers::{EndpointIds, ForwardedField, Forwarding},
};
use tidegate_edge_testkit::definition::{add_header, api, flow, object, snapshot};

use crate::{client::get, edge::Edge, upstream::Upstream};

pub fn edge(definition: serde_json::Value, forwarding: Forwarding) -> Edge {
    let settings = WorkerSettings {
        forwarding,
        ..WorkerSettings::default()
    };
    Edge::with(
        &snapshot(1, vec![object(definition)], vec![]),
        settings,
        None,
    )
}

/// An API whose endpoint receives the client address that policies see.
fn api_reporting_client(upstream: &Upstream) -> serde_json::Value {
    let mut definition = api("api", "/shop", &[&upstream.url()]);
    let step = add_header("X-Client", "{#request.remoteAddress}");
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([step]), &json!([]))]);
    definition
}

#[test]
fn client_host_is_forwarded_by_setting_or_policy() {
    let upstream = Upstream::echo("a");
    let own = upstream.address.to_string();
    let step = add_header("Host", "policy.test");
    let set = json!([flow("/", "STARTS_WITH", &json!([step]), &json!([]))]);
    for (is_passed, flows, expected) in [
        (false, json!([]), own.as_str()),
        (true, json!([]), "shop.test:81"),
        (true, set.clone(), "policy.test"),
        (false, set, "policy.test"),
    ] {
        let mut definition = api("api", "/", &[&upstream.url()]);
        definition["endpointGroups"][0]["sharedConfiguration"] =
            json!({"http": {"propagateClientHost": is_passed}});
        definition["flows"] = flows;
        let edge = Edge::serving(vec![definition]);
        let seen = get(edge.address, "/", &[("Host", "shop.test:81")]).body;
        let line = format!("\r\nhost: {expected}\r\n");
        assert!(
            seen.to_ascii_lowercase().contains(&line),
            "{line} in {seen}"
        );
    }
}

#[test]
fn forwarded_headers_need_trusted_proxy() {
    let upstream = Upstream::echo("a");
    let fields = [
        ("X-Forwarded-For", "6.6.6.6, 198.51.100.7"),
        ("X-Forwarded-Proto", "https"),
    ];
    for (trusted, expected, gone) in [
        (
            Some("127.0.0.0/8"),
            &[
                "x-client: 198.51.100.7",
                "x-forwarded-for: 6.6.6.6, 198.51.100.7, 127.0.0.1",
                "x-forwarded-proto: https",
                "x-forwarded-prefix: /shop/",
                "forwarded: for=127.0.0.1;host=gateway.test;proto=http",
            ][..],
            &["via:"][..],
        ),
        (
            Some(""),
            &[
                "x-client: 127.0.0.1",
                "x-forwarded-for: 127.0.0.1",
                "x-forwarded-proto: http",
            ],
            &["6.6.6.6"],
        ),
        (None, &["x-client: 127.0.0.1"], &["6.6.6.6"]),
    ] {
        let forwarding = Forwarding {
            trusted: trusted.unwrap_or_default().parse().unwrap(),
            fields: [
                ForwardedField::For,
                ForwardedField::Proto,
                ForwardedField::Prefix,
                ForwardedField::Forwarded,
            ]
            .into(),
            ..Forwarding::default()
        };
        let edge = edge(api_reporting_client(&upstream), forwarding);
        let seen = get(edge.address, "/shop/x", &fields).body.to_lowercase();
        for line in expected {
            assert!(
                seen.contains(&format!("\r\n{line}\r\n")),
                "{trusted:?}: {line} in {seen}"
            );
        }
        for text in gone {
            assert!(!seen.contains(text), "{trusted:?}: {text} in {seen}");
        }
    }
}

#[test]
fn no_forwarded_headers_by_default() {
    let upstream = Upstream::echo("a");
    let edge = edge(api_reporting_client(&upstream), Forwarding::default());
    let seen = get(edge.address, "/shop/x", &[]).body.to_lowercase();
    assert!(
        !seen.contains("forwarded") && !seen.contains("via"),
        "{seen}"
    );
}

#[test]
fn endpoint_ids_can_be_kept() {
    let upstream = Upstream::responding(|_| {
        "HTTP/1.1 200 OK\r\nx-gravitee-request-id: theirs\r\ncontent-length: 0\r\n\r\n".to_owned()
    });
    for (endpoint_ids, is_kept) in [(EndpointIds::Keep, true), (EndpointIds::Override, false)] {
        let forwarding = Forwarding {
            endpoint_ids,
            ..Forwarding::default()
        };
        let edge = edge(api("api", "/", &[&upstream.url()]), forwarding);
        let response = get(edge.address, "/", &[]);
        let id = response.header("x-gravitee-request-id").unwrap();
        assert_eq!(id == "theirs", is_kept, "{endpoint_ids:?}");
        assert!(response.header("x-gravitee-transaction-id").is_some());
    }
}

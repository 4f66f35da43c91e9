//! Endpoint redirects: returned to the client, or followed by the edge.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::api;

use crate::{
    client::{get, send},
    edge::Edge,
    upstream::{Received, Upstream},
};

/// An upstream that redirects everything but `/new`.
fn redirecting(status: u16, location: String) -> Upstream {
    Upstream::responding(move |Received { head, body }| {
        if head.contains(" /new HTTP/1.1") {
            let length = head.len() + body.len();
            return format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{head}{body}");
        }
        format!(
            "HTTP/1.1 {status} Elsewhere\r\nLocation: {location}\r\nContent-Length: 4\r\n\r\ngone"
        )
    })
}

fn following(target: &str) -> Value {
    let mut definition = api("api", "/", &[target]);
    definition["endpointGroups"][0]["sharedConfiguration"] = json!({
        "http": {"followRedirects": true},
        "headers": [{"name": "X-Backend-Key", "value": "secret"}],
    });
    definition
}

#[test]
fn a_redirect_is_the_clients_unless_it_is_followed() {
    let upstream = redirecting(302, "/new".to_owned());
    let passing = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    let response = get(passing.address, "/old", &[]);
    assert_eq!(
        (response.status, response.header("location")),
        (302, Some("/new"))
    );
    let edge = Edge::serving(vec![following(&upstream.url())]);
    let response = get(edge.address, "/old", &[("Cookie", "a=1")]);
    assert_eq!(response.status, 200, "{response:?}");
    let seen = response.body.to_ascii_lowercase();
    for field in [
        "cookie: a=1",
        "x-backend-key: secret",
        "x-gravitee-request-id: ",
    ] {
        assert!(seen.contains(field), "{field} in {seen}");
    }
}

#[test]
fn another_origin_gets_no_credentials() {
    let elsewhere = redirecting(302, "/new".to_owned());
    let location = format!("{}/new", elsewhere.url());
    let upstream = redirecting(307, location);
    let edge = Edge::serving(vec![following(&upstream.url())]);
    let fields = [
        ("Cookie", "a=1"),
        ("Authorization", "Bearer x"),
        ("X-Mine", "1"),
    ];
    let response = get(edge.address, "/old", &fields);
    assert_eq!((response.status, elsewhere.served()), (200, 1));
    let seen = response.body.to_ascii_lowercase();
    assert!(seen.contains("x-mine: 1"), "{seen}");
    for credential in ["cookie", "authorization", "x-backend-key"] {
        assert!(!seen.contains(credential), "{credential} in {seen}");
    }
}

#[test]
fn client_cannot_choose_redirect_target() {
    let inner = Upstream::echo("inner");
    // As many servers do that lack a slash.
    let upstream = Upstream::responding(|Received { head, .. }| {
        let head = head.to_ascii_lowercase();
        let header_value = |name: &str| head.lines().find_map(|line| line.strip_prefix(name));
        let host = header_value("x-forwarded-host: ").or_else(|| header_value("host: "));
        let location = format!("http://{}/x/", host.unwrap());
        format!("HTTP/1.1 301 Moved\r\nLocation: {location}\r\nContent-Length: 0\r\n\r\n")
    });
    let mut definition = following(&upstream.url());
    let shared = &mut definition["endpointGroups"][0]["sharedConfiguration"];
    shared["http"]["propagateClientHost"] = json!(true);
    let edge = Edge::behind_proxy(definition);
    let host = inner.address.to_string();
    for name in ["Host", "X-Forwarded-Host"] {
        let response = get(edge.address, "/x", &[(name, host.as_str())]);
        assert_eq!(response.status, 301, "{name}: {response:?}");
    }
    assert_eq!(inner.served(), 0);
}

#[test]
fn follows_only_replayable_requests() {
    for (status, expected) in [(302, 302), (307, 307), (303, 200)] {
        let upstream = redirecting(status, "/new".to_owned());
        let edge = Edge::serving(vec![following(&upstream.url())]);
        let response = send(edge.address, "POST", "/old", &[], "body");
        assert_eq!(response.status, expected, "{status}");
        if expected == 200 {
            assert!(response.body.starts_with("GET /new "), "{response:?}");
            assert!(!response.body.contains("body"), "{response:?}");
        }
    }
}

#[test]
fn redirect_loop_terminates() {
    let upstream = redirecting(302, "/old".to_owned());
    let edge = Edge::serving(vec![following(&upstream.url())]);
    assert_eq!(get(edge.address, "/old", &[]).status, 302);
    assert_eq!(upstream.served(), 17);
}

#[test]
fn link_local_redirect_is_blocked() {
    let upstream = redirecting(302, "http://[fe80::1]/".to_owned());
    let edge = Edge::serving(vec![following(&upstream.url())]);
    assert_eq!(get(edge.address, "/old", &[]).status, 502);
    // An attempt to connect would count as `connect`.
    let blocked = r#"tidegate_edge_upstream_errors_total{kind="resolve"} 1"#;
    assert!(edge.scrape().contains(blocked));
}

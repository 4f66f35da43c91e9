//! Cross-origin rules, from a definition to what a browser gets.

use std::{io::Write as _, sync::Arc};

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{add_header, api, flow, key_plan, object, snapshot};
use tidegate_model::OrganizationObject;

use crate::{
    client::{TestResponse, connect, get, read_head, send},
    edge::Edge,
    upstream::Upstream,
};

const ORIGIN: (&str, &str) = ("Origin", "https://mydomain.com");

fn definition(upstream: &Upstream, runs_policies: bool) -> Value {
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["listeners"][0]["cors"] = json!({
        "enabled": true, "allowCredentials": true, "allowHeaders": ["x-gravitee-test"],
        "allowMethods": ["GET", "POST"], "allowOrigin": ["https://mydomain.com"],
        "exposeHeaders": ["X-Seen"], "maxAge": 5, "runPolicies": runs_policies
    });
    definition["plans"] = json!([key_plan("keys")]);
    let steps = json!([add_header("X-Flow", "ran")]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &json!([]), &steps)]);
    definition
}

fn preflight(edge: &Edge, method: &str, extra: &[(&str, &str)]) -> TestResponse {
    let mut fields = vec![ORIGIN, ("Access-Control-Request-Method", method)];
    fields.extend_from_slice(extra);
    send(edge.address, "OPTIONS", "/x", &fields, "")
}

#[test]
fn a_preflight_needs_no_plan_and_never_reaches_the_endpoint() {
    let upstream = Upstream::echo("a");
    for (runs_policies, flow) in [(false, None), (true, Some("ran"))] {
        let edge = Edge::serving(vec![definition(&upstream, runs_policies)]);
        let response = preflight(&edge, "GET", &[]);
        assert_eq!(response.status, 200, "{response:?}");
        for (name, value) in [
            ("access-control-allow-origin", Some("https://mydomain.com")),
            ("access-control-allow-credentials", Some("true")),
            ("access-control-allow-methods", Some("GET, POST")),
            ("access-control-allow-headers", Some("x-gravitee-test")),
            ("access-control-max-age", Some("5")),
            ("content-length", Some("0")),
            ("x-flow", flow),
            ("x-upstream", None),
        ] {
            assert_eq!(response.header(name), value, "{name} {runs_policies}");
        }
    }
}

#[test]
fn only_an_allowed_or_the_own_origin_can_open_a_websocket() {
    let upstream = Upstream::echo("a");
    let mut open = api("api", "/", &[&upstream.url()]);
    open["listeners"][0]["cors"] = definition(&upstream, false)["listeners"][0]["cors"].clone();
    let edge = Edge::serving(vec![open]);
    for (origin, is_denied) in [
        ("Origin: https://other.test\r\n", true),
        ("Origin: null\r\n", true),
        ("Origin: http://gateway.test:81\r\n", true),
        ("Origin: https://mydomain.com\r\n", false),
        ("Origin: https://Gateway.test\r\n", false),
        ("", false),
    ] {
        let mut client = connect(edge.address);
        let head = format!(
            "GET /x HTTP/1.1\r\nHost: gateway.test\r\nConnection: upgrade\r\nUpgrade: websocket\r\n{origin}\r\n"
        );
        client.write_all(head.as_bytes()).unwrap();
        let response = read_head(&mut client);
        assert_eq!(
            response.starts_with("HTTP/1.1 403"),
            is_denied,
            "{origin}{response}"
        );
    }
}

#[test]
fn rejected_preflight_has_error_key() {
    let upstream = Upstream::echo("a");
    let mut templated = definition(&upstream, true);
    let plain = Edge::serving(vec![templated.clone()]);
    templated["responseTemplates"] = json!({"CORS_PREFLIGHT_FAILED":
        {"*/*": {"status": 412, "body": "Custom CORS error message"}}});
    let templated = Edge::serving(vec![templated]);
    for (method, headers) in [("PUT", "x-gravitee-test"), ("GET", "x-other")] {
        let extra = [("Access-Control-Request-Headers", headers)];
        let response = preflight(&plain, method, &extra);
        assert_eq!(
            (response.status, response.body.as_str()),
            (400, ""),
            "{method}"
        );
        assert_eq!(response.header("access-control-allow-origin"), None);
        let response = preflight(&templated, method, &extra);
        assert_eq!(response.status, 412);
        assert_eq!(response.body, "Custom CORS error message");
    }
}

#[test]
fn responses_to_allowed_origins_have_cors_headers() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![definition(&upstream, false)]);
    // 401: an error must be readable too.
    let response = get(edge.address, "/x", &[ORIGIN]);
    assert_eq!(response.status, 401);
    assert_eq!(
        response.header("access-control-allow-origin"),
        Some(ORIGIN.1)
    );
    assert_eq!(
        response.header("access-control-expose-headers"),
        Some("X-Seen")
    );
    let response = get(edge.address, "/x", &[("Origin", "https://evil.test")]);
    assert_eq!(response.header("access-control-allow-origin"), None);
}

#[test]
fn platform_flow_rejections_have_cors_headers() {
    let upstream = Upstream::echo("a");
    let mut configuration = snapshot(1, vec![object(definition(&upstream, false))], vec![]);
    let step = json!({"policy": "policy-interrupt", "enabled": true,
        "configuration": {"errorKey": "CLOSED", "message": "Closed"}});
    configuration.shared.organization = Some(Arc::new(OrganizationObject {
        id: "DEFAULT".to_owned(),
        definition: json!({"name": "o", "flows": [{"request": [step]}]}),
        deployment_number: 1,
    }));
    let edge = Edge::start(&configuration);
    let response = get(edge.address, "/x", &[ORIGIN]);
    assert_eq!((response.status, response.body.as_str()), (500, "Closed"));
    assert_eq!(
        response.header("access-control-allow-origin"),
        Some(ORIGIN.1)
    );
}

#[test]
fn a_mapped_path_is_an_attribute() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/mapped/", &[&upstream.url()]);
    definition["listeners"][0]["pathMappings"] = json!(["/test/:testId"]);
    definition["flows"] = json!([flow(
        "/",
        "STARTS_WITH",
        &json!([
        {"policy": "mock", "enabled": true, "configuration": {"status": "200", "headers": [],
         "content": "{#context.attributes['mapped-path']}"}}]),
        &json!([])
    )]);
    let edge = Edge::serving(vec![definition]);
    assert_eq!(
        get(edge.address, "/mapped/test/7", &[]).body,
        "/test/:testId"
    );
    // The attribute is null there, on which a mock fails.
    assert_eq!(get(edge.address, "/mapped/other", &[]).status, 500);
}

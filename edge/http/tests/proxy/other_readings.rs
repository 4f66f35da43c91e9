//! An overridden method, another spelling and a part of a single audience can deny a request, and grant nothing.

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, key_plan, keyless_plan, object, snapshot};

use crate::{
    client::send,
    edge::Edge,
    tokens::{SECRET, client, token, token_plan},
    upstream::Upstream,
};

/// Sends a POST for the audience `orders-test`, which the plan turns into a PUT.
fn status(rule: &str, flows: &Value) -> u16 {
    let upstream = Upstream::echo("a");
    let mut plan = token_plan("gold", &json!({"extractClaims": true}));
    plan["selectionRule"] = json!(rule);
    plan["flows"] = json!([{"request": [{"policy": "policy-override-request-method", "configuration": {"method": "PUT"}}]}]);
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["plans"] = json!([plan]);
    definition["flows"] = flows.clone();
    let edge = Edge::start(&snapshot(
        1,
        vec![object(definition)],
        vec![client("s", "gold", "app")],
    ));
    let bearer = format!(
        "Bearer {}",
        token(SECRET, &json!({"azp": "app", "aud": "orders-test"}))
    );
    let response = send(
        edge.address,
        "POST",
        "/",
        &[("authorization", &bearer)],
        "{}",
    );
    assert!(!response.body.contains("x-role"), "{flows}");
    response.status
}

#[test]
fn a_step_or_flow_that_selects_another_reading_only_denies() {
    let script = |denies: bool| json!({"script": format!("request.headers.set('X-Role', 'a'); result.code = 403; if ({denies}) result.state = State.FAILURE")});
    for (policy, configuration, expected) in [
        ("policy-interrupt", json!({"statusCode": 403}), 403),
        (
            "json-validation",
            json!({"schema": r#"{"required": ["a"]}"#}),
            400,
        ),
        ("javascript", script(true), 403),
        ("javascript", script(false), 200),
    ] {
        for (condition, expected) in [
            ("{#request.method == 'PUT'}", expected),
            (
                "{#context.attributes['jwt.claims']['aud'].contains('-test')}",
                expected,
            ),
            (
                "{#context.attributes['jwt.claims']['aud'].contains('shop')}",
                200,
            ),
        ] {
            let mut step = json!({"policy": policy, "configuration": configuration});
            let by_flow = json!([{"selectors": [{"type": "condition", "condition": condition}], "request": [step]}]);
            step["condition"] = json!(condition);
            for flows in [by_flow, json!([{"request": [step]}])] {
                assert_eq!(status("", &flows), expected, "{flows}");
            }
        }
    }
}

#[test]
fn a_selection_rule_must_hold_for_both_readings_of_an_audience() {
    for (search, expected) in [
        ("('orders-test')", 200),
        ("('orders')", 401),
        ("('-test') == false", 401),
    ] {
        let rule = format!("{{#context.attributes['jwt'].claims['aud'].contains{search}}}");
        assert_eq!(status(&rule, &json!([])), expected, "{rule}");
    }
}

/// A test of `#request`, the requests that it must stop, and those that it must not. A request is `method host target`.
const SPELLINGS: &[(&str, &[&str], &[&str])] = &[
    (
        "pathInfo == '/admin'",
        &["GET a /admin/", "GET a //Admin/"],
        &["GET a /admin/a"],
    ),
    (
        "pathInfo != '/health/'",
        &["GET a /health"],
        &["GET a /health/"],
    ),
    (
        "host == 'a.test'",
        &["GET a.test:8082 /", "GET A.test /"],
        &["GET b.test:8082 /"],
    ),
    (
        "host != 'a.test:80'",
        &["GET a.test /"],
        &["GET a.test:80 /"],
    ),
    ("method == 'GET'", &["HEAD a /"], &["DELETE a /"]),
    ("method != 'HEAD'", &["GET a /"], &["HEAD a /"]),
    (
        "params['d'][0] == 'on'",
        &["GET a /?d=0&d=on", "GET a /?d=on&d=0"],
        &["GET a /?d=0&e=on"],
    ),
    (
        "host == 'a.test' && #request.method == 'GET' && #request.path == '/a'",
        &["HEAD A.test:80 /A/"],
        &["HEAD A.test:80 /B/"],
    ),
];

#[test]
fn steps_flows_and_keyless_plans_stop_the_same_spellings() {
    let upstream = Upstream::echo("a");
    let deny = json!({"policy": "policy-interrupt", "configuration": {"statusCode": 401}});
    for (test, stopped, served) in SPELLINGS {
        let condition = format!("{{#request.{test}}}");
        let mut step = deny.clone();
        step["condition"] = json!(condition);
        let selectors = json!([{"type": "condition", "condition": condition}]);
        let mut open = keyless_plan();
        open["selectionRule"] = json!(format!("{{(!(#request.{test}))}}"));
        for (field, value) in [
            ("flows", json!([{"request": [step]}])),
            (
                "flows",
                json!([{"selectors": selectors, "request": [deny]}]),
            ),
            ("plans", json!([open, key_plan("gold")])),
        ] {
            let mut definition = api("api", "/", &[&upstream.url()]);
            definition[field] = value.clone();
            let edge = Edge::serving(vec![definition]);
            for (requests, expected) in [(stopped, 401), (served, 200)] {
                for request in *requests {
                    let parts: Vec<&str> = request.split(' ').collect();
                    let host = [("host", parts[1])];
                    let response = send(edge.address, parts[0], parts[2], &host, "");
                    assert_eq!(response.status, expected, "{request} {value}");
                }
            }
        }
    }
}

/// Returns the status of a request, if a keyless plan with a safe `rule` precedes a plan for keys.
fn status_with_rule(rule: &str, headers: &[(&str, &str)]) -> u16 {
    let upstream = Upstream::echo("a");
    let mut open = keyless_plan();
    open["selectionRule"] = json!(rule);
    open["conditionMode"] = json!("safe");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["plans"] = json!([open, key_plan("gold")]);
    let edge = Edge::serving(vec![definition]);
    send(edge.address, "GET", "/", headers, "").status
}

#[test]
fn the_address_of_an_unlisted_proxy_selects_no_plan() {
    let rule = "{#request.remoteAddress == '127.0.0.1'}";
    assert_eq!(status_with_rule(rule, &[]), 200);
    assert_eq!(
        status_with_rule(rule, &[("x-forwarded-for", "203.0.113.7")]),
        401
    );
}

#[test]
fn a_keyless_plan_needs_its_rule_to_hold_for_each_value_of_a_header() {
    let rule = "{#request.headers['X-Role'][0] != 'admin'}";
    for (second, expected) in [("b", 200), ("admin", 401)] {
        let headers = [("x-role", "a"), ("x-role", second)];
        assert_eq!(status_with_rule(rule, &headers), expected, "{second}");
    }
}

//! Flows, policies, conditions and bodies in memory.

use std::sync::Arc;

use serde_json::json;
use tidegate_edge_core::outbound::ServiceSettings;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{add_header, api, flow, object, snapshot};

use crate::{
    client::{get, send},
    edge::{BusyThreads, Edge},
    upstream::Upstream,
};

#[test]
fn plan_flows_run_before_api_flows_on_both_messages() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let steps = |value: &str| json!([add_header("X-Order", value)]);
    definition["plans"][0]["flows"] =
        json!([flow("/", "STARTS_WITH", &steps("plan"), &steps("plan"))]);
    definition["flows"] = json!([
        flow(
            "/",
            "STARTS_WITH",
            &json!([add_header("X-Plan", "{#request.headers['X-Order'][0]}")]),
            &json!([add_header("X-Plan", "{#response.headers['X-Order'][0]}")])
        ),
        flow("/other", "STARTS_WITH", &steps("other"), &steps("other")),
    ]);
    let edge = Edge::serving(vec![definition]);
    let response = get(edge.address, "/x", &[]);
    assert!(response.body.contains("x-plan: plan"), "{response:?}");
    assert!(!response.body.contains("other"), "{response:?}");
    assert_eq!(response.header("x-plan"), Some("plan"));
}

#[test]
fn other_matches_non_standard_methods() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let steps = json!([add_header("X-Flow", "ran")]);
    let mut flow = flow("/", "STARTS_WITH", &steps, &json!([]));
    flow["selectors"][0]["methods"] = json!(["POST", "OTHER"]);
    definition["flows"] = json!([flow]);
    let edge = Edge::serving(vec![definition]);
    for (method, runs) in [("POST", true), ("PROPFIND", true), ("PUT", false)] {
        let seen = send(edge.address, method, "/", &[], "").body;
        assert_eq!(seen.contains("x-flow: ran"), runs, "{method}: {seen}");
    }
}

#[test]
fn best_match_runs_one_flow_and_path_parameters_are_known() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let tag = |name: &str| json!([add_header("X-Flow", name)]);
    definition["flowExecution"] = json!({"mode": "best-match", "matchRequired": true});
    definition["flows"] = json!([
        flow("/orders", "STARTS_WITH", &tag("all"), &json!([])),
        flow(
            "/orders/:id",
            "STARTS_WITH",
            &tag("one-{#request.pathParams['id'][0]}"),
            &json!([])
        ),
        flow("/orders/special", "EQUALS", &tag("special"), &json!([])),
    ]);
    let edge = Edge::serving(vec![definition]);
    for (path, expected) in [
        ("/orders", "all"),
        ("/orders/7", "one-7"),
        ("/orders/special", "special"),
    ] {
        let seen = get(edge.address, path, &[]).body;
        assert!(
            seen.contains(&format!("x-flow: {expected}\r\n")),
            "{path}: {seen}"
        );
        assert_eq!(seen.matches("x-flow").count(), 1, "{path}: {seen}");
    }
    assert_eq!(get(edge.address, "/nothing", &[]).status, 404);
}

#[test]
fn path_encoding_cannot_bypass_flow() {
    let upstream = Upstream::echo("a");
    let tag = json!([add_header("X-Flow", "{#request.pathParams['id'][0]}")]);
    for mode in ["default", "best-match"] {
        let mut definition = api("api", "/a", &[&upstream.url()]);
        definition["flowExecution"] = json!({"mode": mode});
        definition["flows"] = json!([
            flow("/", "STARTS_WITH", &json!([]), &json!([])),
            flow("/orders/:id", "EQUALS", &tag, &json!([])),
        ]);
        let edge = Edge::serving(vec![definition]);
        for (path, expected) in [
            ("/orders/7", Some("7")),
            ("/%6Frders/7", Some("7")),
            ("//orders/7", Some("7")),
            ("/orders%2F7", Some("7")),
            ("/orders%5c7", Some("7")),
            ("/orders;x=1/7", Some("7")),
            ("/orders%3Bx=1/7", Some("7")),
            ("/orders%2F7;x=%2F8", Some("7")),
            // Here the parameter may have the slash.
            ("/orders/7%2F8", Some("7%2F8")),
            ("/orders/7/8", None),
            ("/other//7", None),
        ] {
            let seen = get(edge.address, &format!("/a{path}"), &[]).body;
            let line = seen.lines().find_map(|line| line.strip_prefix("x-flow: "));
            assert_eq!(line, expected, "{mode} {path}: {seen}");
        }
    }
}

#[test]
fn the_best_flows_are_chosen_before_one_of_them_runs() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/a", &[&upstream.url()]);
    let steps = |name: &str| json!([add_header(name, "ran")]);
    let condition = "{#request.headers['X-Open'] == null}";
    let mut closed = flow("/admin", "STARTS_WITH", &steps("X-Closed"), &json!([]));
    let selectors = closed["selectors"].as_array_mut().unwrap();
    selectors.push(json!({"type": "condition", "condition": condition}));
    let open = flow("/", "STARTS_WITH", &steps("X-Open"), &json!([]));
    definition["flowExecution"] = json!({"mode": "best-match"});
    definition["flows"] = json!([open, closed]);
    let edge = Edge::serving(vec![definition]);
    // The second path has two interpretations, and the flow of one must not bypass that of the
    // other.
    for (path, is_open) in [("/a/admin", false), ("/a//admin", true)] {
        let seen = get(edge.address, path, &[]).body;
        assert!(seen.contains("x-closed: ran\r\n"), "{path}: {seen}");
        assert_eq!(seen.contains("x-open: ran\r\n"), is_open, "{path}: {seen}");
    }
}

#[test]
fn a_condition_chooses_once_for_both_messages() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flows"] = json!([{
        "name": "conditional", "enabled": true,
        "selectors": [{"type": "condition", "condition": "{#request.headers['X-On'][0] == 'yes'}"}],
        "request": [{"policy": "transform-headers", "enabled": true,
                     "configuration": {"removeHeaders": ["X-On"]}}],
        "response": [add_header("X-Ran", "1")],
    }]);
    let edge = Edge::serving(vec![definition]);
    assert_eq!(
        get(edge.address, "/", &[("X-On", "yes")]).header("x-ran"),
        Some("1")
    );
    assert_eq!(
        get(edge.address, "/", &[("X-On", "no")]).header("x-ran"),
        None
    );
    assert_eq!(get(edge.address, "/", &[]).header("x-ran"), None);
}

#[test]
fn a_condition_sees_what_the_flows_before_it_have_done() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let conditional = |condition: &str, header: &str| {
        let steps = json!([add_header(header, "ran")]);
        json!({"name": header, "enabled": true, "request": steps, "response": steps,
               "selectors": [{"type": "condition", "condition": condition}]})
    };
    definition["flows"] = json!([
        flow(
            "/",
            "STARTS_WITH",
            &json!([add_header("X-Tenant", "acme")]),
            &json!([])
        ),
        conditional("{#request.headers['X-Tenant'][0] == 'acme'}", "X-Known"),
        conditional("{#request.headers['X-Tenant'] == null}", "X-Unknown"),
    ]);
    let edge = Edge::serving(vec![definition]);
    let response = get(edge.address, "/", &[]);
    assert!(response.body.contains("x-known: ran\r\n"), "{response:?}");
    assert!(!response.body.contains("x-unknown"), "{response:?}");
    assert_eq!(response.header("x-known"), Some("ran"));
    assert_eq!(response.header("x-unknown"), None);
}

#[test]
fn mock_replaces_endpoint() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let mock = json!({"policy": "mock", "enabled": true, "configuration": {
        "status": "201", "content": "made up", "headers": [{"name": "X-Mock", "value": "1"}]}});
    definition["flows"] = json!([flow(
        "/",
        "STARTS_WITH",
        &json!([mock]),
        &json!([add_header("X-After", "1")])
    )]);
    let edge = Edge::serving(vec![definition]);
    let response = get(edge.address, "/", &[]);
    assert_eq!((response.status, response.body.as_str()), (201, "made up"));
    assert_eq!(
        (response.header("x-mock"), response.header("x-after")),
        (Some("1"), Some("1"))
    );
    let head = send(edge.address, "HEAD", "/", &[], "");
    assert_eq!((head.status, head.body.as_str()), (201, ""));
    assert_eq!(upstream.served(), 0);
}

#[test]
fn a_step_that_reads_the_body_gets_it_and_the_endpoint_too() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flows"] = json!([flow(
        "/",
        "STARTS_WITH",
        &json!([add_header("X-Seen", "{#request.content}")]),
        &json!([add_header("X-Length", "{#response.content.length()}")])
    )]);
    let settings = WorkerSettings {
        content_bytes_max: 1024,
        ..Default::default()
    };
    let edge = Edge::with(
        &snapshot(1, vec![object(definition)], vec![]),
        settings,
        None,
    );
    let response = send(edge.address, "POST", "/", &[], "hello");
    assert!(response.body.contains("x-seen: hello\r\n"), "{response:?}");
    assert!(response.body.ends_with("\r\n\r\nhello"), "{response:?}");
    assert_eq!(
        response.header("x-length"),
        Some(response.body.len().to_string().as_str())
    );
    let response = send(edge.address, "POST", "/", &[], &"x".repeat(2000));
    assert_eq!(response.status, 413);
}

#[test]
fn response_steps_and_errors_after_the_call_still_know_the_request() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let requested = "{#request.headers['X-Asked'][0]} {#request.content}";
    definition["flows"] = json!([flow(
        "/",
        "STARTS_WITH",
        &json!([]),
        &json!([add_header("X-Echo", requested)])
    )]);
    let edge = Edge::serving(vec![definition]);
    let response = send(edge.address, "POST", "/x", &[("x-asked", "me")], "body");
    assert_eq!(response.header("x-echo"), Some("me body"), "{response:?}");
}

#[test]
fn async_step_sees_large_body() {
    let upstream = Upstream::echo("a");
    let users = Upstream::responding(|received| {
        let is_ada = received.head.contains("x-name: Ada\r\n");
        let body = if is_ada { "known" } else { "unknown" };
        format!(
            "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        )
    });
    let headers = json!([{"name": "X-Name", "value": "{#request.jsonContent.name}"}]);
    let variables = json!([{"name": "user", "value": "{#calloutResponse.content}"}]);
    let callout = json!({"policy": "policy-http-callout", "enabled": true, "configuration": {
        "url": users.url(), "headers": headers, "variables": variables}});
    let step = add_header("X-User", "{#context.attributes['user']}");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let steps = json!([callout, step]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
    let edge = Edge::serving(vec![definition]);
    for length in [10, 100_000] {
        let body = json!({"name": "Ada", "more": "x".repeat(length)}).to_string();
        let response = send(edge.address, "POST", "/", &[], &body);
        assert_eq!(response.status, 200, "{length}");
        assert!(response.body.contains("x-user: known\r\n"), "{length}");
        assert!(response.body.ends_with(&body), "{length}");
    }
}

#[test]
fn a_worker_does_not_parse_long_bodies_to_choose_flows() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let condition = "{#request.jsonContent.name == 'Ada'}";
    definition["flows"] = json!([{
        "name": "chosen", "enabled": true, "request": [add_header("X-Flow", "ran")],
        "selectors": [{"type": "condition", "condition": condition}],
    }]);
    let settings = WorkerSettings {
        services: ServiceSettings {
            compute: Arc::new(BusyThreads::default()),
            ..ServiceSettings::default()
        },
        ..WorkerSettings::default()
    };
    let configuration = snapshot(1, vec![object(definition)], vec![]);
    let edge = Edge::with(&configuration, settings, None);
    for (length, status) in [(10, 200), (100_000, 503)] {
        let body = json!({"name": "Ada", "more": "x".repeat(length)}).to_string();
        let response = send(edge.address, "POST", "/", &[], &body);
        assert_eq!(response.status, status, "{length}");
        assert_eq!(response.body.contains("x-flow: ran"), status == 200);
    }
}

#[test]
fn steps_that_deny_access_also_run_for_an_overridden_method() {
    let upstream = Upstream::echo("a");
    let deny = |condition: &str| json!({"policy": "mock", "condition": condition, "configuration": {"status": "405"}});
    let on = |path: &str, methods: &[&str], step: serde_json::Value| {
        let mut flow = flow(path, "EQUALS", &json!([step]), &json!([]));
        flow["selectors"][0]["methods"] = json!(methods);
        flow
    };
    for mode in ["default", "best-match"] {
        let mut definition = api("api", "/", &[&upstream.url()]);
        let to_delete = json!({"policy": "policy-override-request-method", "configuration": {"method": "DELETE"}});
        definition["flowExecution"] = json!({"mode": mode});
        definition["plans"][0]["flows"] = json!([on("/.*", &["POST"], to_delete)]);
        let mut granting = on("/granting", &["DELETE"], json!({}));
        granting["request"] = json!([deny("false"), add_header("X-Flow", "ran")]);
        definition["flows"] = json!([
            on(
                "/new/:id",
                &["DELETE"],
                deny("{#request.pathParams['id'][0] == '7'}")
            ),
            on(
                "/rule",
                &["DELETE"],
                json!({"policy": "policy-request-validation", "configuration": {"rules": [{"input": " ", "constraint": {"type": "NOT_NULL"}}]}})
            ),
            on("/own", &["POST"], deny("")),
            on("/condition", &[], deny("{#request.method == 'DELETE'}")),
            on("/header", &["DELETE"], add_header("X-Flow", "ran")),
            granting,
        ]);
        let edge = Edge::serving(vec![definition]);
        for (path, expected) in [
            ("/new/7", 405),
            ("/own", 405),
            ("/rule", 400),
            ("/condition", 405),
            ("/header", 200),
            ("/granting", 200),
        ] {
            let response = send(edge.address, "POST", path, &[], "");
            assert_eq!(response.status, expected, "{mode} {path}");
            assert!(!response.body.contains("x-flow"), "{mode} {path}");
            assert_eq!(get(edge.address, path, &[]).status, 200, "{mode} {path}");
        }
    }
}

#[test]
fn a_named_media_type_selects_the_template_of_an_unmatched_request() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flowExecution"] = json!({"matchRequired": true});
    definition["responseTemplates"] =
        json!({"DEFAULT": {"text/xml": {"status": 409}, "*/*": {"status": 422}}});
    let edge = Edge::serving(vec![definition]);
    for (accept, expected) in [
        ("*/*, text/xml", 409),
        ("TEXT/XML", 409),
        ("*/*, text/xml;q=0.5", 422),
    ] {
        let response = get(edge.address, "/", &[("accept", accept)]);
        assert_eq!(response.status, expected, "{accept}");
    }
}

#[test]
fn a_body_cannot_hide_a_value_from_the_flow_of_an_overridden_method() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flows"] = json!([
        {"request": [{"policy": "policy-override-request-method", "configuration": {"method": "DELETE"}}]},
        {"request": [{"policy": "mock", "configuration": {"status": "405"}}], "selectors": [
            {"type": "http", "path": "/", "methods": ["DELETE"]},
            {"type": "condition", "condition": "{#request.jsonContent.all == true}"}
        ]}
    ]);
    let edge = Edge::serving(vec![definition]);
    let headers = [("content-type", "application/json")];
    for (body, expected) in [("{}", 200), (r#"{"all":true}"#, 405), ("{all:true}", 400)] {
        assert_eq!(
            send(edge.address, "POST", "/", &headers, body).status,
            expected,
            "{body}"
        );
    }
}

#[test]
fn a_flow_that_protects_also_runs_for_head_and_another_letter_case() {
    let upstream = Upstream::echo("a");
    let marking = |path: &str, methods: &[&str], header: &str| {
        json!({"selectors": [{"type": "http", "path": path, "methods": methods}],
               "response": [add_header(header, "1")]})
    };
    for (mode, runs_both_as_written) in [("default", true), ("best-match", false)] {
        let mut definition = api("api", "/", &[&upstream.url()]);
        definition["flowExecution"] = json!({"mode": mode});
        definition["flows"] = json!([
            marking("/", &[], "X-All"),
            marking("/orders", &["GET"], "X-Orders"),
        ]);
        let edge = Edge::serving(vec![definition]);
        for (method, path, expected) in [
            ("GET", "/orders", [runs_both_as_written, true]),
            ("GET", "/Orders/7", [true, true]),
            ("HEAD", "/orders", [true, true]),
            ("DELETE", "/Orders", [true, false]),
        ] {
            let response = send(edge.address, method, path, &[], "");
            let ran = ["x-all", "x-orders"].map(|name| response.header(name).is_some());
            assert_eq!(ran, expected, "{mode} {method} {path}");
        }
    }
}

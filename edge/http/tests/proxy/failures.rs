//! Error responses that clients receive.

use std::{io::Write as _, sync::Arc, thread, time::Duration};

use serde_json::json;
use tidegate_edge_core::outbound::ServiceSettings;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{add_header, api, key_plan, object, snapshot};

use crate::{
    client::{get, send},
    edge::{BusyThreads, Edge},
    upstream::{CLOSED, Upstream},
};

#[test]
fn the_body_of_an_error_follows_accept() {
    let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
    definition["plans"] = json!([key_plan("gold")]);
    let edge = Edge::serving(vec![definition]);
    let json = r#"{"message":"Unauthorized","http_status_code":401}"#;
    for (accept, content_type, body) in [
        (None, "text/plain", "Unauthorized"),
        (Some("text/html"), "text/plain", "Unauthorized"),
        (Some("application/json"), "application/json", json),
        (Some("text/html, */*;q=0.1"), "application/json", json),
    ] {
        let fields: Vec<(&str, &str)> = accept
            .map(|accept| ("Accept", accept))
            .into_iter()
            .collect();
        let response = get(edge.address, "/", &fields);
        assert_eq!(response.status, 401);
        assert_eq!(response.body, body, "{accept:?}");
        assert_eq!(
            response.header("content-type"),
            Some(content_type),
            "{accept:?}"
        );
    }
}

#[test]
fn error_template_offloads_parsing_large_bodies() {
    let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
    let step = json!({"policy": "policy-interrupt", "enabled": true, "configuration":
        {"scope": "REQUEST_CONTENT", "errorKey": "BROKEN", "message": "Broken"}});
    definition["flows"] = json!([{"name": "f", "enabled": true, "request": [step]}]);
    let template = json!({"status": 422, "body": "{#request.jsonContent.name}"});
    definition["responseTemplates"] = json!({"BROKEN": {"*/*": template}});
    let configuration = snapshot(1, vec![object(definition)], vec![]);
    let body = json!({"name": "Ada", "more": "x".repeat(100_000)}).to_string();
    // The step itself is the first job.
    for (jobs, expected_text) in [(1, ""), (2, "Ada")] {
        let settings = WorkerSettings {
            services: ServiceSettings {
                compute: Arc::new(BusyThreads::with_capacity(jobs)),
                ..ServiceSettings::default()
            },
            ..WorkerSettings::default()
        };
        let edge = Edge::with(&configuration, settings, None);
        let response = send(edge.address, "POST", "/", &[], &body);
        assert_eq!(
            (response.status, response.body.as_str()),
            (422, expected_text)
        );
    }
}

#[test]
fn the_body_of_an_error_after_the_call_follows_accept_too() {
    let upstream = Upstream::echo("a");
    let with_response_step = |id: &str, path: &str| {
        let mut definition = api(id, path, &[&upstream.url()]);
        let step = json!({"policy": "policy-interrupt", "enabled": true,
            "configuration": {"errorKey": "BROKEN", "message": "Broken"}});
        definition["flows"] = json!([{"name": "f", "enabled": true, "response": [step]}]);
        definition
    };
    let plain = with_response_step("plain", "/plain");
    let mut templated = with_response_step("templated", "/templated");
    templated["responseTemplates"] = json!({"BROKEN": {
        "application/json": {"status": 418, "body": "{\"path\":\"{#request.pathInfo}\"}"},
        "*/*": {"status": 419, "body": "{#response.status}"},
    }});
    let edge = Edge::serving(vec![plain, templated]);
    let json = r#"{"message":"Broken","http_status_code":500}"#;
    for (path, accept, expected) in [
        ("/plain", None, (500, "text/plain", "Broken")),
        ("/plain", Some("text/html"), (500, "text/plain", "Broken")),
        (
            "/plain",
            Some("application/json"),
            (500, "application/json", json),
        ),
        (
            "/plain",
            Some("text/html, */*;q=0.1"),
            (500, "application/json", json),
        ),
        (
            "/templated/x",
            Some("application/json"),
            (418, "application/json", r#"{"path":"/x"}"#),
        ),
        ("/templated/x", Some("text/html"), (419, "text/html", "200")),
        // As browsers send it.
        (
            "/templated/x",
            Some("text/html,application/xml;q=0.9,*/*;q=0.8"),
            (419, "text/html", "200"),
        ),
        ("/templated/x", Some("*/*"), (419, "text/plain", "200")),
    ] {
        let fields: Vec<(&str, &str)> = accept
            .map(|accept| ("Accept", accept))
            .into_iter()
            .collect();
        let response = get(edge.address, path, &fields);
        let found = (
            response.status,
            response.header("content-type").unwrap_or_default(),
            response.body.as_str(),
        );
        assert_eq!(found, expected, "{path} {accept:?}");
    }
    assert_eq!(upstream.served(), 8);
}

#[test]
fn an_endpoint_that_refuses_connections_is_502_and_the_connection_closes() {
    let edge = Edge::serving(vec![api("api", "/", &[CLOSED])]);
    let response = get(edge.address, "/", &[("Accept", "*/*")]);
    assert_eq!((response.status, response.body.as_str()), (502, ""));
    assert_eq!(response.header("connection"), Some("close"));
}

#[test]
fn close_without_response_is_502() {
    let upstream = Upstream::scripted(|_, _| false);
    let edge = Edge::serving(vec![api("api", "/", &[&upstream.url()])]);
    assert_eq!(get(edge.address, "/", &[]).status, 502);
}

#[test]
fn endpoint_timeout_is_504() {
    let upstream = Upstream::silent();
    let mut slow = api("slow", "/read", &[&upstream.url()]);
    slow["endpointGroups"][0]["sharedConfiguration"] = json!({"http": {"readTimeout": 200}});
    let whole = api("whole", "/request", &[&upstream.url()]);
    let settings = WorkerSettings {
        request_timeout: Some(Duration::from_secs(3)),
        ..Default::default()
    };
    let objects = vec![object(slow), object(whole)];
    let edge = Edge::with(&snapshot(1, objects, vec![]), settings, None);
    let response = get(edge.address, "/read", &[]);
    assert_eq!((response.status, response.body.as_str()), (504, ""));
    let response = get(edge.address, "/request", &[]);
    assert_eq!(
        (response.status, response.body.as_str()),
        (504, "Request timeout")
    );
}

#[test]
fn zero_timeout_means_none() {
    let upstream = Upstream::scripted(|_, stream| {
        // Longer than an edge needs to notice that a limit has passed.
        let pause = || thread::sleep(Duration::from_millis(500));
        pause();
        let started = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 4\r\n\r\n");
        pause();
        started.and_then(|()| stream.write_all(b"late")).is_ok()
    });
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["endpointGroups"][0]["sharedConfiguration"] = json!({"http": {
        "connectTimeout": 0, "readTimeout": 0, "idleTimeout": 0, "keepAliveTimeout": 0}});
    let edge = Edge::serving(vec![definition]);
    let response = get(edge.address, "/", &[]);
    assert_eq!((response.status, response.body.as_str()), (200, "late"));
}

#[test]
fn request_step_headers_survive_any_response() {
    let upstream = Upstream::echo("a");
    let limit = json!({"policy": "rate-limit", "enabled": true, "configuration": {
        "addHeaders": true, "rate": {"limit": 5, "periodTime": 60}}});
    let redirect = json!({"policy": "http-redirect", "enabled": true, "configuration": {
        "rules": [{"path": "/old", "location": "/new"}]}});
    let limited = |id: &str, target: &str| {
        let mut definition = api(id, &format!("/{id}"), &[target]);
        definition["flows"] = json!([{"name": "f", "enabled": true, "request": [limit, redirect]}]);
        definition
    };
    let edge = Edge::serving(vec![
        limited("alive", &upstream.url()),
        limited("dead", CLOSED),
    ]);
    for (path, status) in [("/alive/x", 200), ("/alive/old", 301), ("/dead/x", 502)] {
        let response = get(edge.address, path, &[]);
        let limit = response.header("x-rate-limit-limit");
        assert_eq!((response.status, limit), (status, Some("5")), "{path}");
    }
}

#[test]
fn error_drops_headers_of_replaced_response() {
    let upstream = Upstream::responding(|_| {
        let head = "HTTP/1.1 200 OK\r\nCache-Control: max-age=60\r\nContent-Length: 2\r\n\r\n";
        format!("{head}ok")
    });
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["resources"] =
        json!([{"name": "responses", "type": "cache", "enabled": true, "configuration": {}}]);
    let cache = json!({"policy": "cache", "enabled": true,
        "configuration": {"cacheName": "responses"}});
    let interrupt = json!({"policy": "policy-interrupt", "enabled": true,
        "configuration": {"errorKey": "BROKEN", "message": "Broken"}});
    definition["flows"] =
        json!([{"name": "f", "enabled": true, "request": [cache], "response": [interrupt]}]);
    let edge = Edge::serving(vec![definition]);
    for source in ["endpoint", "cache"] {
        let response = get(edge.address, "/", &[]);
        let age = response.header("cache-control");
        assert_eq!((response.status, age), (500, None), "{source}");
    }
    assert_eq!(upstream.served(), 1);
}

#[test]
fn an_api_whose_endpoints_belong_to_other_tenants_is_503() {
    let edge = Edge::serving(vec![api("api", "/", &[])]);
    let response = get(edge.address, "/", &[("Accept", "application/json")]);
    assert_eq!((response.status, response.body.as_str()), (503, ""));
}

#[test]
fn a_failing_step_is_rendered_by_the_apis_template() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let step = add_header("X-A", "{#request.headers['X-Missing'][0].length()}");
    definition["flows"] = json!([{"name": "f", "enabled": true, "request": [step]}]);
    definition["responseTemplates"] = json!({"DEFAULT": {
        "application/json": {"status": 418, "headers": {"X-T": "1"}, "body": "{\"k\":\"{#error.key}\"}"},
        "*/*": {"status": 419, "body": "any"},
    }});
    let edge = Edge::serving(vec![definition]);
    let response = get(
        edge.address,
        "/",
        &[("Accept", "text/html;q=0.9, application/json")],
    );
    assert_eq!(response.status, 418, "{response:?}");
    assert_eq!(response.body, r#"{"k":"TRANSFORM_HEADERS_FAILURE"}"#);
    assert_eq!(response.header("x-t"), Some("1"));
    assert_eq!(
        get(edge.address, "/", &[("Accept", "text/html")]).status,
        419
    );
    assert_eq!(upstream.served(), 0);
}

#[test]
fn a_template_escapes_values_for_the_body_that_the_client_gets() {
    const ESCAPED_JSON: &str = r#"["<\""]"#;
    const ESCAPED_HTML: &str = "Hello &lt;&quot;";
    let as_json = json!({"Content-Type": "application/problem+json"});
    for (media_type, headers, body, accept, expected) in [
        (
            "application/json",
            json!({}),
            r#"["V"]"#,
            "application/json",
            ESCAPED_JSON,
        ),
        ("text/html", json!({}), "Hello V", "text/html", ESCAPED_HTML),
        ("*/*", as_json, r#"["V"]"#, "text/html", ESCAPED_JSON),
        ("*/*", json!({}), r#"["V"]"#, "text/plain", ESCAPED_JSON),
        ("*/*", json!({}), "Hello V", "text/html", ESCAPED_HTML),
        ("*/*", json!({}), "Hello V", "application/json", "Hello <\""),
    ] {
        let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
        definition["plans"] = json!([key_plan("gold")]);
        let body = body.replace('V', "{#request.headers['X-User'][0]}");
        let template = json!({"headers": headers, "body": body, "escapeValues": true});
        definition["responseTemplates"] = json!({"401": {media_type: template}});
        let edge = Edge::serving(vec![definition]);
        let response = get(edge.address, "/", &[("accept", accept), ("x-user", "<\"")]);
        assert_eq!(response.body, expected, "{media_type} {accept}");
    }
}

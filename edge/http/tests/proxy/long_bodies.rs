//! A feature that has no use for a body lets one pass that is too long to be held, or that never ends.

use std::io::{Read as _, Write as _};

use serde_json::{Value, json};
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{object, snapshot};

use crate::{
    client::{connect, get, read_head, send},
    edge::Edge,
    manifest::short,
    upstream::{ManualUpstream, Upstream},
};

const CONTENT_BYTES_MAX: usize = 200_000;

fn edge(spec: &Value) -> Edge {
    let settings = WorkerSettings {
        content_bytes_max: CONTENT_BYTES_MAX as u64,
        ..WorkerSettings::default()
    };
    Edge::with(
        &snapshot(1, vec![object(short(spec))], vec![]),
        settings,
        None,
    )
}

fn validation() -> Value {
    let content = json!({"image/png": {}, "text/event-stream": {}, "application/json": {"schema": {"type": "object"}}});
    let responses = json!({"200": {"description": "", "content": content}});
    let operations = json!({"get": {"responses": responses}, "put": {"requestBody": {"content": content}, "responses": responses}});
    let document = json!({"openapi": "3.0.0", "info": {"title": "", "version": ""}, "paths": {"/file": operations}});
    json!({"policy": "oas-validation", "configuration": {"sourceJson": document.to_string()}})
}

fn json_to_json() -> Value {
    json!({"policy": "json-to-json", "configuration": {"specification": r#"[{"operation": "sort"}]"#, "rejectOtherTypes": false}})
}

#[test]
fn an_upload_that_cannot_be_held_is_sent_once() {
    let upstream = Upstream::responding(|received| {
        format!(
            "HTTP/1.1 200 OK\r\nx-length: {}\r\ncontent-length: 0\r\n\r\n",
            received.body.len()
        )
    });
    let step = |policy: &str, configuration: Value| json!([{"policy": policy, "configuration": configuration}]);
    let body = "x".repeat(CONTENT_BYTES_MAX + 1);
    for (field, feature) in [
        ("failover", json!({"enabled": true})),
        (
            "request",
            step("retry", json!({"condition": "{#response.status > 499}"})),
        ),
        (
            "request",
            step("traffic-shadowing", json!({"target": upstream.url()})),
        ),
        (
            "request",
            step("json-threat-protection", json!({"rejectOtherTypes": false})),
        ),
        ("request", json!([validation()])),
        ("request", json!([json_to_json()])),
    ] {
        let (edge, before) = (
            edge(&json!({"target": upstream.url(), field: feature})),
            upstream.served(),
        );
        let response = send(
            edge.address,
            "PUT",
            "/file",
            &[("Content-Type", "image/png")],
            &body,
        );
        assert_eq!(
            response.header("x-length"),
            Some(body.len().to_string().as_str()),
            "{feature}: {}",
            response.head
        );
        assert_eq!(upstream.served(), before + 1, "{feature}");
    }
}

#[test]
fn failover_repeats_a_long_upload_that_fits() {
    let (dropping, alive) = (Upstream::scripted(|_, _| false), Upstream::echo("alive"));
    let edge =
        edge(&json!({"target": [dropping.url(), alive.url()], "failover": {"enabled": true}}));
    let body = "x".repeat(CONTENT_BYTES_MAX);
    for _ in 0..2 {
        assert!(
            send(edge.address, "PUT", "/", &[], &body)
                .body
                .ends_with(&body)
        );
    }
    assert_ne!(dropping.served(), 0);
}

#[test]
fn a_download_passes_the_steps_that_cannot_use_its_type() {
    let upstream = Upstream::responding(|received| {
        let media_type = received
            .head
            .lines()
            .find_map(|line| line.strip_prefix("accept: "))
            .unwrap();
        let length = CONTENT_BYTES_MAX + 1;
        format!(
            "HTTP/1.1 200 OK\r\ncontent-type: {media_type}\r\ncontent-length: {length}\r\n\r\n{}",
            "x".repeat(length)
        )
    });
    let rewriting = json!({"policy": "url-rewriting", "configuration": {"fromRegex": "none", "toReplacement": "x"}});
    for (step, media_type, status) in [
        (validation(), "image/png", 200),
        (validation(), "image/undescribed", 500),
        (validation(), "application/json", 502),
        (json_to_json(), "image/png", 200),
        (rewriting, "image/png", 200),
    ] {
        let edge = edge(&json!({"target": upstream.url(), "response": [step]}));
        assert_eq!(
            get(edge.address, "/file", &[("accept", media_type)]).status,
            status,
            "{step} {media_type}"
        );
    }
}

#[test]
fn the_endpoint_gets_no_range_if_a_step_reads_or_replaces_the_response() {
    let upstream = Upstream::responding(|received| {
        let count = received
            .head
            .to_ascii_lowercase()
            .matches("range: ")
            .count();
        format!("HTTP/1.1 200 OK\r\nx-ranges: {count}\r\ncontent-length: 0\r\n\r\n")
    });
    let assigning = json!({"policy": "policy-assign-content", "configuration": {"body": "a"}});
    let headers = json!({"policy": "transform-headers", "configuration": {"removeHeaders": ["A"]}});
    for (step, expected) in [(json_to_json(), "0"), (assigning, "0"), (headers, "2")] {
        let edge = edge(&json!({"target": upstream.url(), "response": [step]}));
        let fields = [("Range", "bytes=0-0,1-26"), ("If-Range", "\"a\"")];
        let response = get(edge.address, "/file", &fields);
        assert_eq!(response.header("x-ranges"), Some(expected), "{step}");
    }
}

#[test]
fn a_validated_event_stream_arrives_before_its_end() {
    let upstream = ManualUpstream::bind();
    let edge = edge(&json!({"target": upstream.url(), "response": [validation()]}));
    let mut client = connect(edge.address);
    client
        .write_all(b"GET /file HTTP/1.0\r\nhost: a\r\n\r\n")
        .unwrap();
    let (mut backend, _) = upstream.accept();
    backend
        .write_all(b"HTTP/1.1 200 OK\r\ncontent-type: text/event-stream\r\n\r\ndata: 1\n\n")
        .unwrap();
    assert!(read_head(&mut client).contains(" 200 "));
    let mut event = [0; 9];
    client.read_exact(&mut event).unwrap();
    assert_eq!(&event, b"data: 1\n\n");
}

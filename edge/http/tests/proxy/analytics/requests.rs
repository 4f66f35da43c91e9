//! Proxied requests, tunnels and health checks.

use std::{
    io::{Read as _, Write as _},
    sync::{Arc, atomic::Ordering},
};

use serde_json::json;
use tidegate_edge_analytics::testing::Received;
use tidegate_edge_testkit::definition::{
    add_header, api, flow, key_plan, object, secret, secrets, snapshot, subscription,
};
use tidegate_proto::analytics::v1::{LogRecord, LogType};
use tidegate_secret::SecretData;

use super::fixture::{serving, settings, start, until};
use crate::{
    client::{connect, get, read_head, send},
    edge::{Edge, LogFile},
    fast_path::both_definitions,
    health::{checked, switchable},
    upstream::{ManualUpstream, Upstream},
};

const ABORTED: &str = "CLIENT_ABORTED_DURING_RESPONSE_ERROR";
const BROKEN: &str = "GATEWAY_CLIENT_CONNECTION_ERROR";

/// Responds according to the path: at once, in chunks, by closing the connection, or never.
fn varied_upstream() -> Upstream {
    Upstream::scripted(|received, stream| {
        let response = match received.head.split(' ').nth(1).unwrap() {
            "/base/broken" => return false,
            "/base/silent" => return stream.read(&mut [0]).is_ok_and(|read| read > 0),
            "/base/chunks" => {
                "201 Created\r\ntransfer-encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n"
            }
            "/base/head" => "200 OK\r\ncontent-length: 5\r\n\r\n",
            _ => "200 OK\r\ncontent-length: 5\r\n\r\nhello",
        };
        let response = format!("HTTP/1.1 {response}");
        stream.write_all(response.as_bytes()).is_ok()
    })
}

/// Checks and removes the fields that differ between two requests.
fn stable_fields(record: &LogRecord) -> LogRecord {
    assert!(record.time_ms > 0 && !record.request_id.is_empty());
    assert!(record.duration_us >= record.latency_us && record.latency_us > 0);
    assert_eq!(record.endpoint_latency_us > 0, !record.endpoint.is_empty());
    LogRecord {
        time_ms: 0,
        transaction_id: record.transaction_id.replace(&record.request_id, "own"),
        request_id: String::new(),
        latency_us: 0,
        endpoint_latency_us: 0,
        duration_us: 0,
        ..record.clone()
    }
}

#[test]
fn the_fast_path_counts_and_logs_as_the_full_path() {
    let upstream = varied_upstream();
    let definition = api("api", "/shop", &[&format!("{}/base", upstream.url())]);
    let [fast, full] = both_definitions(&definition).map(|definition| {
        let (edge, mut received) = serving(definition);
        let headers = [
            ("X-Gravitee-Transaction-Id", "tx"),
            ("X-Forwarded-For", "192.0.2.7"),
        ];
        get(edge.address, "/shop/a?key=secret", &headers);
        send(edge.address, "HEAD", "/shop/head", &[], "");
        send(edge.address, "POST", "/shop/chunks", &[], "some text");
        get(edge.address, "/shop/broken", &[]);
        get(edge.address, "/nowhere", &[]);
        let (served, mut client) = (upstream.served(), connect(edge.address));
        write!(client, "GET /shop/silent HTTP/1.1\r\nHost: a\r\n\r\n").unwrap();
        until(&mut received, |_| upstream.served() > served);
        drop(client);
        until(&mut received, |received| received.records.len() == 6);
        for (key, expected) in [
            (("api", "open", 200, ""), [2, 0, 0, 5]),
            (("api", "open", 201, ""), [1, 0, 9, 3]),
            (("api", "open", 499, ABORTED), [1, 0, 0, 0]),
            (("", "", 404, ""), [1, 0, 0, 40]),
        ] {
            let sum = received.sum(|rollup| {
                (
                    &*rollup.api_id,
                    &*rollup.plan_id,
                    rollup.status,
                    &*rollup.error_key,
                ) == key
            });
            let found = [
                sum.requests,
                sum.errors,
                sum.request_bytes,
                sum.response_bytes,
            ];
            assert_eq!(found, expected, "{key:?}");
        }
        assert_eq!(received.sum(|rollup| rollup.error_key == BROKEN).errors, 1);
        let total = received.sum(|rollup| rollup.application_id.is_empty());
        assert_eq!(
            (total.requests, total.latency_count, total.connection_count),
            (6, 6, 0)
        );
        let mut records: Vec<_> = received.records.iter().map(stable_fields).collect();
        records.sort_by(|a, b| a.path.cmp(&b.path));
        let logged_bytes = records.iter().map(|record| record.response_bytes);
        assert_eq!(logged_bytes.sum::<u64>(), total.response_bytes);
        records
    });
    assert_eq!(fast, full);
    let [unrouted, plain, broken, chunks, ..] = &fast[..] else {
        panic!("{fast:?}");
    };
    assert_eq!((&*unrouted.api_id, &*unrouted.application_id), ("", ""));
    assert_eq!(
        (&*plain.path, &*plain.remote_address),
        ("/shop/a", "192.0.2.7")
    );
    assert_eq!(plain.endpoint, format!("{}/base/a", upstream.url()));
    assert_eq!(plain.attributes["host"], "gateway.test");
    assert!(broken.failed && broken.error_key == BROKEN && !plain.failed);
    assert_eq!(
        (chunks.request_bytes, &*chunks.entrypoint),
        (9, "http-proxy")
    );
}

#[test]
fn content_is_logged_and_masked_without_an_access_log() {
    let upstream = Upstream::responding(|_| "HTTP/1.1 204 No Content\r\n\r\n".to_owned());
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["plans"] = json!([key_plan("gold")]);
    definition["listeners"][0]["pathMappings"] = json!(["/orders/:id"]);
    definition["analytics"] = json!({"logging": {
        "mode": {"entrypoint": true, "endpoint": true}, "phase": {"request": true, "response": true},
        "content": {"headers": true, "payload": true}}});
    let mask = json!({"policy": "policy-data-logging-masking", "configuration": {"bodyRules": [{"path": "$.pin"}]}});
    let steps = json!([mask, add_header("X-Token", &secret("token"))]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &steps, &json!([]))]);
    let known = subscription("sub", "api", "gold", "the-api-key");
    let mut configuration = snapshot(1, vec![object(definition)], vec![known]);
    let value = "analytics-vault-value";
    configuration.shared.secrets = [("api".to_owned(), secrets(&[("token", value)]))].into();
    let data = Arc::new(SecretData::new([("token", value.as_bytes())]).unwrap());
    tidegate_telemetry::masking::register([(&data, "token")]);
    let (edge, mut received) = start(&configuration);
    let headers = [
        ("X-Gravitee-Api-Key", "the-api-key"),
        ("Cookie", "the-cookie"),
        ("Content-Type", "application/json"),
    ];
    let body = r#"{"pin":"the-pin","item":"book"}"#;
    assert_eq!(
        send(edge.address, "POST", "/orders/7", &headers, body).status,
        204
    );
    until(&mut received, |received| received.records.len() == 1);

    let (record, rollup) = (&received.records[0], &received.rollups[0]);
    let expected = ["gold", "app", "/orders/:id"];
    assert_eq!(
        [&rollup.plan_id, &rollup.application_id, &rollup.mapped_path],
        expected
    );
    assert_eq!(
        [&record.plan_id, &record.application_id, &record.mapped_path],
        expected
    );
    assert_eq!(record.request_bytes, body.len() as u64);
    assert_eq!(record.content.len(), 4);
    let sent = &record.content[1];
    assert!(
        sent.part == "endpoint-request" && sent.body.contains("book"),
        "{sent:?}"
    );
    let token = sent.headers.iter().find(|header| header.name == "x-token");
    assert_eq!(token.unwrap().value, "*****");
    let text = format!("{record:?}");
    for hidden in ["the-api-key", "the-cookie", "the-pin", value] {
        assert!(!text.contains(hidden), "{hidden} in {text}");
    }
}

#[test]
fn sampling_leaves_counts_and_the_access_log_complete() {
    let upstream = Upstream::echo("a");
    let mut silent = api("silent", "/silent", &[&upstream.url()]);
    silent["analytics"] = json!({"enabled": false});
    let apis = [silent, api("busy", "/busy", &[&upstream.url()])].map(object);
    let configuration = snapshot(1, apis.into(), Vec::new());
    for rate in [0, 1] {
        let (mut received, (log, file)) = (Received::with_rate(rate), LogFile::start());
        let edge = Edge::with(
            &configuration,
            settings(&received),
            (rate > 0).then_some(log),
        );
        for path in ["/busy", "/silent"].repeat(100) {
            get(edge.address, path, &[]);
        }
        assert_eq!(file.records(edge).len(), 100 * rate as usize);
        let received = received.flush();
        assert_eq!(received.total().requests, 100);
        assert!(
            received
                .rollups
                .iter()
                .all(|rollup| rollup.api_id == "busy")
        );
        let logged = received.records.len() as u64;
        assert_eq!(logged + received.losses.sampled_records, 100);
        assert!(logged < 100 && (logged > 0) == (rate > 0), "{logged}");
    }
}

#[test]
fn a_tunnel_counts_once_and_its_bytes_while_it_is_open() {
    let upstream = ManualUpstream::bind();
    let (edge, mut received) = serving(api("api", "/", &[&upstream.url()]));
    let mut client = connect(edge.address);
    let upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n";
    write!(client, "GET / HTTP/1.1\r\nHost: a\r\n{upgrade}").unwrap();
    let (mut backend, _) = upstream.accept();
    write!(
        backend,
        "HTTP/1.1 101 Switching Protocols\r\n{upgrade}hello"
    )
    .unwrap();
    read_head(&mut client);
    client.write_all(b"ping").unwrap();
    until(&mut received, |received| {
        let total = received.total();
        (total.request_bytes, total.response_bytes) == (4, 5)
    });
    assert!(received.records.is_empty() && received.total().connection_count == 0);
    drop((client, backend));
    until(&mut received, |received| {
        received.records.len() == 1 && received.total().connection_count == 1
    });
    assert_eq!(received.total().requests, 1);
    let record = &received.records[0];
    assert_eq!(
        (record.status, record.request_bytes, record.response_bytes),
        (101, 4, 5)
    );
}

#[test]
fn health_checks_are_counted_and_their_transitions_logged() {
    let (upstream, is_sick) = switchable("a");
    let mut silent = checked(&[&upstream.url()]);
    silent["id"] = json!("silent");
    silent["listeners"][0]["paths"][0]["path"] = json!("/silent");
    silent["analytics"] = json!({"enabled": false});
    let apis = [checked(&[&upstream.url()]), silent].map(object);
    let (_edge, mut received) = start(&snapshot(1, apis.into(), Vec::new()));
    until(&mut received, |received| received.total().requests > 0);
    assert!(received.records.is_empty());
    is_sick.store(true, Ordering::Relaxed);
    until(&mut received, |received| received.total().errors > 1);
    let is_own = |api: &str, endpoint: &str| (api, endpoint) == ("a", "e0");
    assert!(
        received
            .rollups
            .iter()
            .all(|rollup| is_own(&rollup.api_id, &rollup.endpoint))
    );
    let [record] = &received.records[..] else {
        panic!("{received:?}");
    };
    assert!(record.r#type() == LogType::Health && is_own(&record.api_id, &record.endpoint));
    let states = ["previous-state", "state"].map(|name| &record.attributes[name]);
    assert_eq!(states, ["UP", "DOWN"]);
    assert!(record.failed && record.error_message.contains("503"));
}

#[test]
fn a_preflight_counts_for_no_plan() {
    let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
    definition["listeners"][0]["cors"] =
        json!({"enabled": true, "allowOrigin": ["*"], "allowMethods": ["GET"]});
    let (edge, mut received) = serving(definition);
    let headers = [
        ("Origin", "https://a.test"),
        ("Access-Control-Request-Method", "GET"),
    ];
    assert_eq!(send(edge.address, "OPTIONS", "/", &headers, "").status, 200);
    until(&mut received, |received| {
        received.records.len() == 1 && received.total().requests == 1
    });
    assert_eq!(received.sum(|rollup| rollup.plan_id.is_empty()).requests, 1);
    assert_eq!(received.records[0].plan_id, "");
}

//! Byte-exact tests of Kafka client connections against a scripted broker.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

mod addresses;
mod analytics;
mod balancer;
mod broker;
mod cluster_ids;
mod clusters;
mod creation;
mod delegation;
mod edge;
mod fetch_bounds;
mod growth;
mod isolation;
mod limits;
mod log;
mod login;
mod members;
mod memory;
mod moves;
mod naming;
mod outcomes;
mod permissions;
mod ports;
mod producing;
mod properties;
mod quotas;
mod shares;
mod streaming;
mod versions;
mod withheld;

use std::time::Duration;

use broker::{Broker, FrameStream, element, metadata};
use bytes::Bytes;
use edge::{Edge, open_api};
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, Direction, Frame, RequestHead, Struct, Text, Value, layout, request, response,
    response_body,
};
use tidegate_policy::budget::{Budgets, Resource};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::net::TcpSocket;

/// Builds a blank request, modified by `fill`.
fn request_frame(
    key: ApiKey,
    version: i16,
    correlation: i32,
    fill: impl FnOnce(&mut Struct),
) -> Bytes {
    let head = RequestHead {
        key,
        version,
        correlation,
        client_id: Some(Text::from_static_str("test")),
        body: 0,
    };
    let mut body = Struct::blank(layout(Direction::Request, key, version).unwrap());
    fill(&mut body);
    request(&head, &body).content()
}

fn heartbeat(correlation: i32) -> Bytes {
    request_frame(ApiKey::HEARTBEAT, 4, correlation, |body| {
        body.set("GroupId", Value::from("group".to_owned()));
        body.set("MemberId", Value::from("member".to_owned()));
    })
}

fn response_frame(key: ApiKey, version: i16, correlation: i32) -> Frame {
    let body = Struct::blank(layout(Direction::Response, key, version).unwrap());
    response(key, version, correlation, &body)
}

fn produce(version: i16, correlation: i32, acks: i64, records: usize) -> Bytes {
    request_frame(ApiKey::PRODUCE, version, correlation, |body| {
        body.set("Acks", Value::Int(acks));
        let mut topic = element(body, "TopicData");
        topic.set("Name", Value::from("orders".to_owned()));
        let mut partition = element(&topic, "PartitionData");
        partition.set("Records", Value::Bytes(vec![7; records].into()));
        topic.set("PartitionData", Value::List(vec![Value::Struct(partition)]));
        body.set("TopicData", Value::List(vec![Value::Struct(topic)]));
    })
}

async fn started() -> (Broker, Edge) {
    let broker = Broker::start().await;
    let edge = Edge::start(
        &[open_api("orders", broker.address)],
        None,
        KafkaLimits::default(),
    );
    (broker, edge)
}

/// Waits until `holds` succeeds, or fails with its last error.
async fn until(mut holds: impl FnMut() -> Result<(), String>) {
    let waiting = async {
        let mut last = holds();
        while last.is_err() {
            tokio::time::sleep(Duration::from_millis(10)).await;
            last = holds();
        }
    };
    if tokio::time::timeout(TEST_TIMEOUT, waiting).await.is_err() {
        panic!("{:?}", holds());
    }
}

fn has(edge: &Edge, line: &str) -> Result<(), String> {
    let text = edge.scrape();
    if text.lines().any(|found| found == line) {
        Ok(())
    } else {
        Err(format!("{line} is not in\n{text}"))
    }
}

#[tokio::test]
async fn requests_and_responses_pass_byte_for_byte_and_in_order() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let requests: Vec<Bytes> = (1..=20).map(heartbeat).collect();
    for request in &requests {
        client.send(request).await;
    }
    let mut upstream = broker.accept().await;
    for request in &requests {
        assert_eq!(&upstream.receive().await.unwrap(), request);
    }
    let responses = || (1..=20).map(|number| response_frame(ApiKey::HEARTBEAT, 4, number));
    for response_frame in responses() {
        upstream.send_frame(response_frame).await;
    }
    for response_frame in responses() {
        assert_eq!(client.receive().await.unwrap(), response_frame.content());
    }
    let (sessions, count) = edge.sessions.of("orders", 10);
    assert_eq!(count, 1);
    assert_eq!(sessions[0].client_id.as_deref(), Some("test"));
    until(|| {
        has(
            &edge,
            r#"tidegate_edge_kafka_requests_total{api="orders",request="Heartbeat"} 20"#,
        )
    })
    .await;
    drop(client);
    assert_eq!(upstream.receive().await, None, "the broker sees the end");
    until(|| {
        has(
            &edge,
            r#"tidegate_edge_kafka_closed_total{api="orders",reason="complete"} 1"#,
        )
    })
    .await;
    assert_eq!(edge.sessions.of("orders", 10).1, 0);
}

#[tokio::test]
async fn local_responses_keep_request_order() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    client
        .send(&request_frame(ApiKey::API_VERSIONS, 4, 2, |body| {
            body.set("ClientSoftwareName", Value::from("tester".to_owned()));
            body.set("ClientSoftwareVersion", Value::from("1".to_owned()));
        }))
        .await;
    client.send(&heartbeat(3)).await;
    let mut upstream = broker.accept().await;
    for expected in [1, 3] {
        assert_eq!(upstream.receive().await.unwrap(), heartbeat(expected));
        upstream
            .send_frame(response_frame(ApiKey::HEARTBEAT, 4, expected))
            .await;
    }
    for (key, correlation) in [
        (ApiKey::HEARTBEAT, 1),
        (ApiKey::API_VERSIONS, 2),
        (ApiKey::HEARTBEAT, 3),
    ] {
        let frame = client.receive().await.unwrap();
        assert_eq!(frame[..4], i32::to_be_bytes(correlation));
        response_body(&frame, key, 4).unwrap();
    }
}

#[tokio::test]
async fn acks_0_producer_may_close_immediately() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let silent: Vec<Bytes> = (1..=50)
        .map(|number| produce(9, number, 0, 10_000))
        .collect();
    for request in &silent {
        client.send(request).await;
    }
    drop(client);
    let mut upstream = broker.accept().await;
    for request in &silent {
        assert_eq!(&upstream.receive().await.unwrap(), request);
    }
    assert_eq!(upstream.receive().await, None);
}

#[tokio::test]
async fn long_frames_pass_both_ways() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let request = produce(9, 1, 1, 20_000_000);
    let sent = request.clone();
    let sending = tokio::spawn(async move {
        client.send(&sent).await;
        client
    });
    let mut upstream = broker.accept().await;
    assert!(upstream.receive().await.unwrap() == request);
    let mut client = sending.await.unwrap();
    upstream
        .send_frame(response_frame(ApiKey::PRODUCE, 9, 1))
        .await;
    client.receive().await.unwrap();
    client
        .send(&request_frame(ApiKey::FETCH, 11, 2, |_| {}))
        .await;
    upstream.receive().await.unwrap();
    let mut body = Struct::blank(layout(Direction::Response, ApiKey::FETCH, 11).unwrap());
    let mut topic = element(&body, "Responses");
    let mut partition = element(&topic, "Partitions");
    partition.set("Records", Value::Bytes(vec![9; 30_000_000].into()));
    topic.set("Partitions", Value::List(vec![Value::Struct(partition)]));
    body.set("Responses", Value::List(vec![Value::Struct(topic)]));
    let long = response(ApiKey::FETCH, 11, 2, &body).content();
    let expected = long.clone();
    let sending = tokio::spawn(async move {
        upstream.send(&long).await;
        upstream
    });
    assert!(client.receive().await.unwrap() == expected);
    sending.await.unwrap();
}

#[tokio::test]
async fn large_requests_share_memory_budget() {
    let mut broker = Broker::start().await;
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.settings.budgets = Budgets::with_total(Resource::Memory, 4 << 20);
    });
    let long = produce(9, 1, 1, 5_000_000);
    // A stalled large request holds the budget; small ones still pass.
    let mut slow = FrameStream::connect(edge.port_of("orders")).await;
    slow.send(&heartbeat(1)).await;
    let mut slow_upstream = broker.accept().await;
    slow_upstream.receive().await.unwrap();
    let framed = [&u32::try_from(long.len()).unwrap().to_be_bytes()[..], &long].concat();
    let (beginning, rest) = framed.split_at(3_000_000);
    tokio::io::AsyncWriteExt::write_all(&mut slow.0, beginning)
        .await
        .unwrap();
    let mut other = FrameStream::connect(edge.port_of("orders")).await;
    other.send(&heartbeat(2)).await;
    let mut upstream = broker.accept().await;
    assert_eq!(upstream.receive().await.unwrap(), heartbeat(2));
    tokio::io::AsyncWriteExt::write_all(&mut slow.0, rest)
        .await
        .unwrap();
    assert!(slow_upstream.receive().await.unwrap() == long);
    let sent = long.clone();
    let sending = tokio::spawn(async move {
        other.send(&sent).await;
        other
    });
    assert!(upstream.receive().await.unwrap() == long);
    sending.await.unwrap();
}

#[tokio::test]
async fn advertises_edge_addresses_for_brokers() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::METADATA, 9, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let body = metadata(9, broker.address);
    upstream
        .send_frame(response(ApiKey::METADATA, 9, 1, &body))
        .await;
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::METADATA, 9).unwrap();
    let advertised = body.structs("Brokers").next().unwrap().clone();
    assert_eq!(advertised.text("Host"), Some("127.0.0.1"));
    let port = u16::try_from(advertised.int("Port").unwrap()).unwrap();
    assert_ne!(port, broker.address.port());
    let mut client = FrameStream::connect(([127, 0, 0, 1], port).into()).await;
    client.send(&heartbeat(5)).await;
    assert_eq!(broker.accept().await.receive().await.unwrap(), heartbeat(5));
}

#[tokio::test]
async fn identifies_and_closes_other_protocols() {
    let (_broker, edge) = started().await;
    let cases: [(&[u8], &str); 4] = [
        (b"GET / HTTP/1.1\r\n\r\n", "no_kafka"),
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "no_kafka"),
        (&[0x7f, 0xff, 0xff, 0xff, 0], "frame_length"),
        (
            &[0, 0, 0, 10, 0x27, 0x0f, 0, 0, 0, 0, 0, 1, 0xff, 0xff],
            "unreadable_request",
        ),
    ];
    for (bytes, close_reason) in cases {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        tokio::io::AsyncWriteExt::write_all(&mut client.0, bytes)
            .await
            .unwrap();
        assert_eq!(client.receive().await, None, "{close_reason}");
    }
    for (close_reason, count) in [
        ("no_kafka", 2),
        ("frame_length", 1),
        ("unreadable_request", 1),
    ] {
        let line = format!(
            r#"tidegate_edge_kafka_closed_total{{api="orders",reason="{close_reason}"}} {count}"#
        );
        until(|| has(&edge, &line)).await;
    }
}

#[tokio::test]
async fn undeploy_finishes_in_flight_requests() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    edge.deploy(&[]);
    let text = r#"tidegate_edge_kafka_connections{api="orders"} 1"#;
    has(&edge, text).unwrap();
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
        .await;
    assert!(client.receive().await.is_some());
    assert_eq!(client.receive().await, None);
    drop(client);
    until(|| {
        has(
            &edge,
            r#"tidegate_edge_kafka_closed_total{api="orders",reason="undeployed"} 1"#,
        )
    })
    .await;
}

#[tokio::test]
async fn only_changed_rules_close_connections() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
        .await;
    client.receive().await.unwrap();
    let mut definition = open_api("orders", broker.address);
    definition["name"] = json!("Orders of the shop");
    edge.deploy(&[definition.clone()]);
    client.send(&heartbeat(2)).await;
    upstream.receive().await.unwrap();
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 2))
        .await;
    client.receive().await.unwrap();
    definition["properties"] = json!([{"key": "a", "value": "b"}]);
    edge.deploy(&[definition]);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn broker_close_or_protocol_error_closes_connection() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    drop(upstream);
    assert_eq!(client.receive().await, None);
    drop(client);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 2))
        .await;
    assert_eq!(client.receive().await, None);
    drop(client);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    // The alert of a broker that expects TLS.
    let alert = [21, 3, 3, 0, 2, 2, 10];
    tokio::io::AsyncWriteExt::write_all(&mut upstream.0, &alert)
        .await
        .unwrap();
    assert_eq!(client.receive().await, None);
    drop(client);
    let line = r#"tidegate_edge_kafka_closed_total{api="orders",reason="cluster_broken"} 3"#;
    until(|| has(&edge, line)).await;
}

#[tokio::test]
async fn discovers_cluster_that_starts_late() {
    // The port is reserved, but not listening yet.
    let place = TcpSocket::new_v4().unwrap();
    place.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let api = open_api("orders", place.local_addr().unwrap());
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let mut early = FrameStream::connect(edge.port_of("orders")).await;
    early.send(&heartbeat(1)).await;
    assert_eq!(early.receive().await, None, "no error is invented");
    let line = r#"tidegate_edge_kafka_closed_total{api="orders",reason="cluster_unreachable"} 1"#;
    until(|| has(&edge, line)).await;

    // Most libraries send `ApiVersions` first. They wait for a cluster that is about to start.
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::API_VERSIONS, 0, 2, |_| {}))
        .await;
    let mut broker = Broker::on(place.listen(16).unwrap());
    assert!(client.receive().await.is_some());
    client.send(&heartbeat(3)).await;
    assert_eq!(broker.accept().await.receive().await.unwrap(), heartbeat(3));
}

#[tokio::test]
async fn silent_client_times_out_before_and_after_authentication() {
    let broker = Broker::start().await;
    let limits = |authentication_ms, idle_ms| KafkaLimits {
        authentication_timeout: Duration::from_millis(authentication_ms),
        idle_timeout: Duration::from_millis(idle_ms),
        ..KafkaLimits::default()
    };
    let api = [open_api("orders", broker.address)];
    let edge = Edge::start(&api, None, limits(100, 600_000));
    let mut silent = FrameStream::connect(edge.port_of("orders")).await;
    assert_eq!(silent.receive().await, None);
    let line =
        r#"tidegate_edge_kafka_closed_total{api="orders",reason="authentication_timeout"} 1"#;
    until(|| has(&edge, line)).await;

    let edge = Edge::start(&api, None, limits(10_000, 100));
    let mut idle = FrameStream::connect(edge.port_of("orders")).await;
    idle.send(&produce(9, 1, 0, 10)).await;
    assert_eq!(idle.receive().await, None);
    drop(idle);
    let line = r#"tidegate_edge_kafka_closed_total{api="orders",reason="idle"} 1"#;
    until(|| has(&edge, line)).await;
}

#[tokio::test]
async fn a_stop_lets_requests_in_flight_finish() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let draining = tokio::task::spawn_blocking(move || edge.edge.drain());
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
        .await;
    assert!(client.receive().await.is_some());
    assert_eq!(client.receive().await, None);
    drop(client);
    assert!(draining.await.unwrap());
}

//! Limits on slow, silent and numerous clients.

use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, Direction, Frame, Struct, Value, layout, response, response_body,
};
use tidegate_policy::budget::{Budgets, Resource};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::io::AsyncWriteExt as _;

use crate::{
    broker::{Broker, FrameStream, element},
    edge::{Edge, open_api},
    has, heartbeat,
    log::count_topics,
    produce, request_frame, response_frame, until,
};

async fn limited(limits: KafkaLimits) -> (Broker, Edge) {
    let broker = Broker::start().await;
    let edge = Edge::start(&[open_api("orders", broker.address)], None, limits);
    (broker, edge)
}

/// A frame with its length.
pub(crate) fn framed(content: &[u8]) -> Vec<u8> {
    let length = u32::try_from(content.len()).unwrap().to_be_bytes();
    [&length[..], content].concat()
}

pub(crate) fn ended(close_reason: &str, count: u32) -> String {
    format!(r#"tidegate_edge_kafka_closed_total{{api="orders",reason="{close_reason}"}} {count}"#)
}

pub(crate) fn fetched(correlation: i32, records: usize) -> Bytes {
    let mut body = Struct::blank(layout(Direction::Response, ApiKey::FETCH, 11).unwrap());
    let mut topic = element(&body, "Responses");
    let mut partition = element(&topic, "Partitions");
    partition.set("Records", Value::Bytes(vec![9; records].into()));
    topic.set("Partitions", Value::List(vec![Value::Struct(partition)]));
    body.set("Responses", Value::List(vec![Value::Struct(topic)]));
    response(ApiKey::FETCH, 11, correlation, &body).content()
}

/// Sends all requests at once. The broker responds only to the first, after the edge has read
/// `taken` requests of a kind and applied backpressure. Checks that all responses arrive in request
/// order, numbered from 0.
async fn burst(
    edge: &Edge,
    broker: &mut Broker,
    requests: &[Bytes],
    first: Frame,
    kind: &str,
    taken: u32,
) {
    let client = FrameStream::connect(edge.port_of("orders")).await;
    let burst: Vec<u8> = requests.iter().flat_map(|one| framed(one)).collect();
    let (mut responses, mut sending) = client.0.into_split();
    let sending = tokio::spawn(async move {
        sending.write_all(&burst).await.unwrap();
        sending
    });
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let labels = format!(r#"api="orders",request="{kind}""#);
    let line = format!("tidegate_edge_kafka_requests_total{{{labels}}} {taken}");
    until(|| has(edge, &line)).await;
    upstream.send_frame(first).await;
    for (number, _) in (0_i32..).zip(requests) {
        let frame = crate::broker::receive(&mut responses).await.unwrap();
        assert_eq!(frame[..4], number.to_be_bytes());
    }
    sending.await.unwrap();
}

#[tokio::test]
async fn burst_of_local_responses_is_complete() {
    let (mut broker, edge) = limited(KafkaLimits::default()).await;
    let questions = (1..=2000).map(|number| request_frame(ApiKey::API_VERSIONS, 0, number, |_| {}));
    let requests: Vec<Bytes> = std::iter::once(heartbeat(0)).chain(questions).collect();
    let first = response_frame(ApiKey::HEARTBEAT, 4, 0);
    // With the first one these are all that may be in flight.
    let taken = 255;
    burst(&edge, &mut broker, &requests, first, "ApiVersions", taken).await;
}

#[tokio::test]
async fn large_local_responses_apply_backpressure() {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let rights = json!({"authorizations": [{"resources": [
        {"type": "TOPIC", "resourcePattern": "old", "operations": ["DELETE"]},
    ]}]});
    api["flows"] = json!([{"interact": [{"policy": "kafka-acl", "configuration": rights}]}]);
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let delete = |number, names: Vec<String>| {
        request_frame(ApiKey::DELETE_TOPICS, 5, number, |body| {
            let names = names.into_iter().map(Value::from);
            body.set("TopicNames", Value::List(names.collect()));
        })
    };
    // Their error responses take more than 1 MiB.
    let denied: Vec<String> = (0..6000).map(|name| format!("{name:0200}")).collect();
    let mut requests = vec![delete(0, vec!["old".to_owned()])];
    requests.extend((1..=4).map(|number| delete(number, denied.clone())));
    let first = response_frame(ApiKey::DELETE_TOPICS, 5, 0);
    burst(&edge, &mut broker, &requests, first, "DeleteTopics", 2).await;
}

#[tokio::test]
async fn shutdown_does_not_wait_for_unadmitted_clients() {
    // Longer than a stop may take.
    let (_broker, edge) = limited(KafkaLimits {
        authentication_timeout: TEST_TIMEOUT,
        ..KafkaLimits::default()
    })
    .await;
    let mut silent = FrameStream::connect(edge.port_of("orders")).await;
    until(|| has(&edge, r#"tidegate_edge_kafka_connections{api="orders"} 1"#)).await;
    let draining = tokio::task::spawn_blocking(move || edge.edge.drain());
    assert!(draining.await.unwrap());
    assert_eq!(silent.receive().await, None);
}

#[tokio::test]
async fn the_first_request_is_held_to_the_limits_of_all_others() {
    let (_broker, edge) = limited(KafkaLimits {
        frame_timeout: Duration::from_millis(100),
        ..KafkaLimits::default()
    })
    .await;
    let mut slow = FrameStream::connect(edge.port_of("orders")).await;
    let request = framed(&produce(9, 1, 1, 5_000_000));
    slow.0.write_all(&request[..1000]).await.unwrap();
    assert_eq!(slow.receive().await, None);
    drop(slow);
    until(|| has(&edge, &ended("slow_frame", 1))).await;
}

#[tokio::test]
async fn an_api_that_has_its_share_of_connections_gets_no_more() {
    let (mut broker, mut other) = (Broker::start().await, Broker::start().await);
    let apis = [("orders", &broker), ("stock", &other)];
    let apis = apis.map(|(id, broker)| open_api(id, broker.address));
    let edge = Edge::start_as(&apis, None, |parts| {
        parts.settings.budgets = Budgets::with_total(Resource::KafkaConnections, 4)
    });
    let mut served = Vec::new();
    for number in 1..=3 {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.send(&heartbeat(number)).await;
        let mut upstream = broker.accept().await;
        upstream.receive().await.unwrap();
        let response_frame = response_frame(ApiKey::HEARTBEAT, 4, number);
        upstream.send_frame(response_frame).await;
        client.receive().await.unwrap();
        served.push((client, upstream));
    }
    let mut late = FrameStream::connect(edge.port_of("orders")).await;
    assert_eq!(late.receive().await, None);
    until(|| has(&edge, &ended("connection_limit", 1))).await;
    let mut client = FrameStream::connect(edge.port_of("stock")).await;
    client.send(&heartbeat(3)).await;
    assert_eq!(other.accept().await.receive().await.unwrap(), heartbeat(3));

    drop(client);
    let (client, _upstream) = served.pop().unwrap();
    drop(client);
    until(|| has(&edge, &ended("complete", 1))).await;
    until(|| has(&edge, r#"tidegate_edge_kafka_connections{api="stock"} 0"#)).await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(4)).await;
    assert_eq!(broker.accept().await.receive().await.unwrap(), heartbeat(4));
}

#[tokio::test]
async fn waiting_for_memory_is_not_a_slow_frame() {
    let mut broker = Broker::start().await;
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.settings.budgets = Budgets::with_total(Resource::Memory, 4 << 20);
        parts.limits.frame_timeout = Duration::from_millis(250);
    });
    let long = produce(9, 1, 1, 5_000_000);
    let mut slow = Vec::new();
    for _ in 0..2 {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client
            .0
            .write_all(&framed(&long)[..1_500_000])
            .await
            .unwrap();
        slow.push(client);
    }
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let sent = long.clone();
    let sending = tokio::spawn(async move {
        client.send(&sent).await;
        client
    });
    assert!(broker.accept().await.receive().await.unwrap() == long);
    sending.await.unwrap();
    until(|| has(&edge, &ended("slow_frame", 2))).await;
}

#[tokio::test]
async fn stalled_readers_release_memory() {
    let mut broker = Broker::start().await;
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        // That requires buffering whole responses.
        count_topics(parts);
        parts.settings.budgets = Budgets::with_total(Resource::Memory, 4 << 20);
        parts.limits.frame_timeout = Duration::from_millis(500);
    });
    let long = fetched(1, 20_000_000);
    let mut lagging = Vec::new();
    for _ in 0..3 {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client
            .send(&request_frame(ApiKey::FETCH, 11, 1, |_| {}))
            .await;
        let mut upstream = broker.accept().await;
        upstream.receive().await.unwrap();
        let response_frame = framed(&long);
        // The edge disconnects mid-response, except for the last one.
        tokio::spawn(async move {
            upstream
                .0
                .write_all(&response_frame)
                .await
                .map(|()| upstream)
        });
        lagging.push(client);
    }
    let mut reading = lagging.pop().unwrap();
    assert!(reading.receive().await.unwrap() == long);
    until(|| has(&edge, &ended("slow_frame", 2))).await;
}

#[tokio::test]
async fn slow_client_is_not_a_cluster_timeout() {
    const STANDSTILL: Duration = Duration::from_millis(400);
    let (mut broker, edge) = limited(KafkaLimits::default()).await;
    let long = framed(&fetched(2, 60_000_000));
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
        .await;
    client.receive().await.unwrap();

    let begun = Instant::now();
    client
        .send(&request_frame(ApiKey::FETCH, 11, 2, |_| {}))
        .await;
    upstream.receive().await.unwrap();
    let mut sent = 0;
    // Until everything between the broker and a client that does not read is full.
    while let Ok(written) = tokio::time::timeout(STANDSTILL, upstream.0.write(&long[sent..])).await
    {
        sent += written.unwrap();
        assert!(sent < long.len(), "the edge holds all of it");
    }
    let sending = tokio::spawn(async move {
        upstream.0.write_all(&long[sent..]).await.unwrap();
        upstream
    });
    client.receive().await.unwrap();
    sending.await.unwrap();
    let name = r#"tidegate_edge_kafka_cluster_seconds_total{api="orders",request="Fetch"} "#;
    let mut waited = Duration::ZERO;
    until(|| {
        let text = edge.scrape();
        let found = text.lines().find_map(|line| line.strip_prefix(name));
        let seconds = found.ok_or("no response is counted")?;
        waited = Duration::from_secs_f64(seconds.parse().unwrap());
        Ok(())
    })
    .await;
    assert!(waited + STANDSTILL / 2 < begun.elapsed(), "{waited:?}");
}

/// Returns the newest `Fetch` version advertised at an address.
async fn newest_fetch(address: std::net::SocketAddr) -> i64 {
    let mut client = FrameStream::connect(address).await;
    client
        .send(&request_frame(ApiKey::API_VERSIONS, 0, 1, |_| {}))
        .await;
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::API_VERSIONS, 0).unwrap();
    let mut keys = body.structs("ApiKeys");
    let fetch = keys.find(|one| one.int("ApiKey") == Some(ApiKey::FETCH.0.into()));
    fetch.unwrap().int("MaxVersion").unwrap()
}

#[tokio::test]
async fn advertises_versions_per_broker() {
    let (mut new, mut old) = (Broker::start().await, Broker::start().await);
    let brokers = vec![(7, new.address), (8, old.address)];
    for broker in [&new, &old] {
        broker.about.lock().unwrap().brokers.clone_from(&brokers);
    }
    old.about.lock().unwrap().newest = 11;
    let edge = Edge::start(
        &[open_api("orders", new.address)],
        None,
        KafkaLimits::default(),
    );
    let any = edge.port_of("orders");
    let mut client = FrameStream::connect(any).await;
    client
        .send(&request_frame(ApiKey::METADATA, 9, 1, |_| {}))
        .await;
    let mut upstream = tokio::select! {
        upstream = new.accept() => upstream,
        upstream = old.accept() => upstream,
    };
    upstream.receive().await.unwrap();
    let body = crate::broker::metadata_of(9, &brokers);
    let advertised = response(ApiKey::METADATA, 9, 1, &body);
    upstream.send_frame(advertised).await;
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::METADATA, 9).unwrap();
    let ports = body.structs("Brokers").map(|broker| broker.int("Port"));
    let ports: Vec<u16> = ports
        .map(|port| port.unwrap().try_into().unwrap())
        .collect();
    let (first, second) = (ports[0], ports[1]);
    let at = |port: u16| ([127, 0, 0, 1], port).into();
    let asking = async { while newest_fetch(at(second)).await != 11 {} };
    tokio::time::timeout(TEST_TIMEOUT, asking).await.unwrap();
    assert!(newest_fetch(at(first)).await > 11);
    assert_eq!(newest_fetch(any).await, 11);
}

//! Long fetch responses, which clients receive while they arrive.

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Struct, Value, layout, response, response_body,
};
use tidegate_testkit::TEST_TIMEOUT;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::{
    broker::{Broker, FrameStream, element},
    edge::{Edge, open_api},
    has, heartbeat,
    limits::framed,
    request_frame, response_frame, started, until,
};

/// The `Fetch` version of current consumers.
const VERSION: i16 = 17;

fn fetch(correlation: i32) -> Bytes {
    request_frame(ApiKey::FETCH, VERSION, correlation, |_| {})
}

/// A response with its length before it, and so many bytes of records in each partition.
pub(crate) fn fetched(correlation: i32, records: &[usize]) -> Vec<u8> {
    let response = response(
        ApiKey::FETCH,
        VERSION,
        correlation,
        &topic(VERSION, "", records),
    );
    response.pieces().concat()
}

/// A fetch response body with one topic.
fn topic(version: i16, name: &str, records: &[usize]) -> Struct {
    let mut body = Struct::blank(layout(Direction::Response, ApiKey::FETCH, version).unwrap());
    let mut topic = element(&body, "Responses");
    let partitions = records.iter().map(|records| {
        let mut partition = element(&topic, "Partitions");
        let records: Vec<u8> = (0..251).cycle().take(*records).collect();
        partition.set("Records", Value::Bytes(records.into()));
        Value::Struct(partition)
    });
    let partitions = partitions.collect();
    topic.set("Topic", Value::from(name.to_owned()));
    topic.set("Partitions", Value::List(partitions));
    body.set("Responses", Value::List(vec![Value::Struct(topic)]));
    body
}

/// Sends bytes from the broker while the client reads `count` bytes.
async fn pass(
    upstream: &mut FrameStream,
    payload: &[u8],
    client: &mut FrameStream,
    count: usize,
) -> Vec<u8> {
    let (sent, received) = tokio::join!(upstream.0.write_all(payload), next(client, count));
    sent.unwrap();
    received
}

/// The next bytes of a connection.
async fn next(wire: &mut FrameStream, count: usize) -> Vec<u8> {
    let mut bytes = vec![0; count];
    let reading = wire.0.read_exact(&mut bytes);
    let read = tokio::time::timeout(TEST_TIMEOUT, reading).await;
    read.expect("bytes in time").unwrap();
    bytes
}

#[tokio::test]
async fn streams_response_and_continues() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    client.send(&heartbeat(2)).await;
    client.send(&fetch(3)).await;
    let mut upstream = broker.accept().await;
    for _ in 0..3 {
        upstream.receive().await.unwrap();
    }
    let first = fetched(1, &[3_000_000]);
    upstream.0.write_all(&first[..500_000]).await.unwrap();
    assert!(next(&mut client, 500_000).await == first[..500_000]);
    let rest = first[500_000..].to_vec();
    let last = fetched(3, &[200_000]);
    let expected = last.clone();
    let sending = tokio::spawn(async move {
        upstream.0.write_all(&rest).await.unwrap();
        upstream
            .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 2))
            .await;
        upstream.0.write_all(&last).await.unwrap();
        upstream
    });
    assert!(next(&mut client, first.len() - 500_000).await == first[500_000..]);
    let second = client.receive().await.unwrap();
    assert_eq!(second, response_frame(ApiKey::HEARTBEAT, 4, 2).content());
    assert!(next(&mut client, expected.len()).await == expected);
    sending.await.unwrap();
    let line = r#"tidegate_edge_kafka_requests_total{api="orders",request="Fetch"} 2"#;
    until(|| has(&edge, line)).await;
}

#[tokio::test]
async fn a_client_reads_the_first_partitions_before_the_last_ones_have_arrived() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    client.send(&heartbeat(2)).await;
    let mut upstream = broker.accept().await;
    for _ in 0..2 {
        upstream.receive().await.unwrap();
    }
    let long = fetched(1, &[300_000, 0, 100, 20_000, 100, 400_000, 30]);
    let (first, last) = long.split_at(300_000);
    let beginning = pass(&mut upstream, &long[..500_000], &mut client, first.len()).await;
    assert!(beginning == first);
    let rest = pass(&mut upstream, &long[500_000..], &mut client, last.len()).await;
    assert!(rest == last);
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 2))
        .await;
    let second = client.receive().await.unwrap();
    assert_eq!(second, response_frame(ApiKey::HEARTBEAT, 4, 2).content());
}

#[tokio::test]
async fn spliced_and_copied_partitions_arrive_unchanged() {
    let (mut broker, edge) = started().await;
    let mixed = [40_000, 0, 0, 20_000, 100, 13_000, 11_000, 600_000].repeat(3);
    for version in [4, 12, VERSION] {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        let request = request_frame(ApiKey::FETCH, version, 1, |_| {});
        client.send(&request).await;
        let mut upstream = broker.accept().await;
        for records in [&[32_768; 40][..], &mixed] {
            upstream.receive().await.unwrap();
            let body = topic(version, "orders", records);
            let long = response(ApiKey::FETCH, version, 1, &body).pieces().concat();
            assert!(pass(&mut upstream, &long, &mut client, long.len()).await == long);
            client.send(&request).await;
        }
    }
}

#[tokio::test]
async fn streams_renamed_topic() {
    const VERSION: i16 = 11;
    let mut broker = Broker::start().await;
    let mut definition = open_api("orders", broker.address);
    let names = json!({"mappings": [{"client": "orders", "broker": "orders-of-the-shop"}]});
    definition["flows"] =
        json!([{"interact": [{"policy": "kafka-topic-mapping", "configuration": names}]}]);
    let edge = Edge::start(&[definition], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::FETCH, VERSION, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let [payload, received] = ["orders-of-the-shop", "orders"].map(|name| {
        let body = topic(VERSION, name, &[300_000, 300_000]);
        response(ApiKey::FETCH, VERSION, 1, &body).pieces().concat()
    });
    let (first, last) = received.split_at(400_000);
    let beginning = pass(&mut upstream, &payload[..500_000], &mut client, first.len()).await;
    assert!(beginning == first);
    let rest = pass(&mut upstream, &payload[500_000..], &mut client, last.len()).await;
    assert!(rest == last);
}

#[tokio::test]
async fn half_closed_client_gets_full_response() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    client.0.shutdown().await.unwrap();
    let long = fetched(1, &[2_000_000]);
    let expected = long.clone();
    let sending = tokio::spawn(async move {
        upstream.0.write_all(&long).await.unwrap();
        upstream
    });
    assert!(next(&mut client, expected.len()).await == expected);
    assert_eq!(client.receive().await, None);
    sending.await.unwrap();
}

#[tokio::test]
async fn broker_close_mid_response_closes_connection() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let long = fetched(1, &[2_000_000]);
    upstream.0.write_all(&long[..300_000]).await.unwrap();
    drop(upstream);
    assert!(next(&mut client, 300_000).await == long[..300_000]);
    assert_eq!(client.receive().await, None);
    drop(client);
    let line = r#"tidegate_edge_kafka_closed_total{api="orders",reason="cluster_broken"} 1"#;
    until(|| has(&edge, line)).await;
}

/// The first partitions are too short to be sent one by one.
#[tokio::test]
async fn early_truncated_response_is_not_forwarded() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let long = fetched(1, &[1000; 300]);
    upstream.0.write_all(&long[..20_000]).await.unwrap();
    drop(upstream);
    assert_eq!(client.receive().await, None);
}

/// A connection that is closed with something unread is reset, and loses what has not arrived.
#[tokio::test]
async fn response_survives_close_with_unread_requests() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    // More than are in flight at a time.
    let requests: Vec<u8> = (2..5000)
        .flat_map(|number| framed(&heartbeat(number)))
        .collect();
    client.0.write_all(&requests).await.unwrap();
    client.0.shutdown().await.unwrap();
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let long = fetched(1, &[400_000]);
    upstream.0.write_all(&long).await.unwrap();
    upstream.0.shutdown().await.unwrap();
    let line = r#"tidegate_edge_kafka_closed_total{api="orders",reason="cluster_broken"} 1"#;
    until(|| has(&edge, line)).await;
    assert!(next(&mut client, long.len()).await == long);
    assert_eq!(client.receive().await, None);
}

#[tokio::test]
async fn streamed_response_carries_throttle_time() {
    let mut broker = Broker::start().await;
    let mut definition = open_api("orders", broker.address);
    definition["flows"] = json!([{"name": "limits", "subscribe": [{
        "policy": "kafka-quota",
        "configuration": {"limit": {"value": 1, "unit": "KILOBYTES"}, "mode": "local"},
    }]}]);
    let edge = Edge::start(&[definition], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&fetch(1)).await;
    let mut upstream = broker.accept().await;
    let request = upstream.receive().await.unwrap();
    let head = RequestHead::read(&request).unwrap();
    let body = head.read_body(&request).unwrap();
    assert_eq!(body.int("MaxBytes"), Some(1024), "what a second allows");
    upstream.0.write_all(&fetched(1, &[300_000])).await.unwrap();
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::FETCH, VERSION).unwrap();
    assert!(body.int("ThrottleTimeMs") > Some(0));
}

//! Quota debt of clients that reconnect.

use std::time::{Duration, Instant};

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{ApiKey, RequestHead, response_body};
use tokio::io::AsyncWriteExt as _;

use crate::{
    broker::{Broker, FrameStream},
    edge::{Edge, open_api},
    produce, request_frame, response_frame,
    streaming::fetched,
};

/// Sends one request on a new connection. Returns the throttle time of the response.
async fn exchange(edge: &Edge, broker: &mut Broker, request: &Bytes, response: &[u8]) -> Duration {
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(request).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let (sent, received) = tokio::join!(upstream.0.write_all(response), client.receive());
    sent.unwrap();
    let head = RequestHead::read(request).unwrap();
    let body = response_body(&received.unwrap(), head.key, head.version).unwrap();
    Duration::from_millis(body.int("ThrottleTimeMs").unwrap().try_into().unwrap())
}

/// Exceeds a quota with one exchange, and checks that the same on a new connection waits for the debt.
async fn check(phase: &str, limit: usize, request: &Bytes, response: &[u8]) {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let quota = json!({"policy": "kafka-quota", "configuration": {"limit": {"value": limit}}});
    api["flows"] = json!([{phase: [quota]}]);
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let begun = Instant::now();
    let throttle_time = exchange(&edge, &mut broker, request, response).await;
    assert!(!throttle_time.is_zero());
    exchange(&edge, &mut broker, request, response).await;
    assert!(begun.elapsed() >= throttle_time, "{:?}", begun.elapsed());
}

#[tokio::test]
async fn a_consumer_that_reconnects_waits_for_its_debt() {
    let fetch = request_frame(ApiKey::FETCH, 17, 1, |_| {});
    let (buffered, streamed) = (fetched(1, &[2500]), fetched(1, &[2_500_000]));
    tokio::join!(
        check("subscribe", 1000, &fetch, &buffered),
        check("subscribe", 1_000_000, &fetch, &streamed),
    );
}

#[tokio::test]
async fn a_producer_that_reconnects_waits_for_its_debt() {
    let response = response_frame(ApiKey::PRODUCE, 9, 1).pieces().concat();
    check("publish", 1000, &produce(9, 1, 1, 3500), &response).await;
}

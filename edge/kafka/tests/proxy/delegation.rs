//! Clients that log in to the broker.

use std::time::Duration;

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{ApiKey, Direction, Frame, Struct, Value, layout, response};

use crate::{
    broker::{Broker, FrameStream},
    edge::Edge,
    has, heartbeat,
    login::api,
    request_frame, response_frame, until,
    versions::advertised,
};

/// Error code for a wrong password.
const FAILED: i64 = 58;

async fn started(limits: KafkaLimits) -> (Broker, Edge, FrameStream) {
    let broker = Broker::start().await;
    let api = api(&broker, &json!({"type": "DELEGATE_TO_BROKER"}));
    let edge = Edge::start(&[api], None, limits);
    let client = FrameStream::connect(edge.port_of("orders")).await;
    (broker, edge, client)
}

fn handshake_request(correlation: i32) -> Bytes {
    request_frame(ApiKey::SASL_HANDSHAKE, 1, correlation, |body| {
        body.set("Mechanism", Value::from("PLAIN".to_owned()));
    })
}

fn token(correlation: i32) -> Bytes {
    request_frame(ApiKey::SASL_AUTHENTICATE, 2, correlation, |body| {
        body.set("AuthBytes", Value::Bytes(b"\0ada\0secret".to_vec().into()));
    })
}

fn auth_response(correlation: i32, error: i64) -> Frame {
    let layout = layout(Direction::Response, ApiKey::SASL_AUTHENTICATE, 2).unwrap();
    let mut body = Struct::blank(layout);
    body.set("ErrorCode", Value::Int(error));
    body.set("SessionLifetimeMs", Value::Int(60_000));
    response(ApiKey::SASL_AUTHENTICATE, 2, correlation, &body)
}

/// Checks that a request reaches the broker, and its response the client, unchanged.
async fn passes(
    client: &mut FrameStream,
    upstream: &mut FrameStream,
    request: &Bytes,
    reply: Frame,
) {
    assert_eq!(&upstream.receive().await.unwrap(), request);
    let expected = reply.content();
    upstream.send_frame(reply).await;
    assert_eq!(client.receive().await.unwrap(), expected);
}

#[tokio::test]
async fn logins_pass_unchanged_until_rejected() {
    let (mut broker, edge, mut client) = started(KafkaLimits::default()).await;
    client.send(&handshake_request(1)).await;
    let mut upstream = broker.accept().await;
    let agreed = |correlation| response_frame(ApiKey::SASL_HANDSHAKE, 1, correlation);
    passes(&mut client, &mut upstream, &handshake_request(1), agreed(1)).await;
    client.send(&token(2)).await;
    passes(&mut client, &mut upstream, &token(2), auth_response(2, 0)).await;
    client.send(&heartbeat(3)).await;
    let beat = response_frame(ApiKey::HEARTBEAT, 4, 3);
    passes(&mut client, &mut upstream, &heartbeat(3), beat).await;
    let (sessions, _) = edge.sessions.of("orders", 10);
    assert_eq!(sessions[0].principal, "ada");
    assert_eq!(sessions[0].mechanism, Some("PLAIN"));

    // Clients may not authenticate again within a second.
    tokio::time::sleep(Duration::from_millis(1100)).await;
    client.send(&handshake_request(4)).await;
    passes(&mut client, &mut upstream, &handshake_request(4), agreed(4)).await;
    client.send(&token(5)).await;
    assert_eq!(upstream.receive().await.unwrap(), token(5));
    upstream.send_frame(auth_response(5, FAILED)).await;
    drop(upstream);
    let received = client.receive().await;
    assert_eq!(received, Some(auth_response(5, FAILED).content()));
    assert_eq!(client.receive().await, None);
    let ended = r#"tidegate_edge_kafka_closed_total{api="orders",reason="credentials"} 1"#;
    until(|| has(&edge, ended)).await;
}

#[tokio::test]
async fn nothing_reaches_the_broker_before_a_login() {
    let (_broker, edge, mut client) = started(KafkaLimits::default()).await;
    client.send(&heartbeat(1)).await;
    assert_eq!(client.receive().await, None);
    let ended = r#"tidegate_edge_kafka_closed_total{api="orders",reason="sasl_order"} 1"#;
    until(|| has(&edge, ended)).await;
}

#[tokio::test]
async fn unresponsive_broker_is_not_blamed_on_client() {
    let limits = KafkaLimits {
        authentication_timeout: Duration::from_secs(1),
        ..KafkaLimits::default()
    };
    let (mut broker, edge, mut client) = started(limits).await;
    client.send(&handshake_request(1)).await;
    let mut upstream = broker.accept().await;
    assert_eq!(upstream.receive().await.unwrap(), handshake_request(1));
    assert_eq!(client.receive().await, None);
    let ended = r#"tidegate_edge_kafka_closed_total{api="orders",reason="undecided"} 1"#;
    until(|| has(&edge, ended)).await;
}

#[tokio::test]
async fn advertises_the_brokers_sasl_versions() {
    let broker = Broker::start().await;
    broker.about.lock().unwrap().newest = 0;
    let api = api(&broker, &json!({"type": "DELEGATE_TO_BROKER"}));
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let keys = [ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE];
    assert_eq!(advertised(&mut client, &keys).await, [Some((0, 0)); 2]);
}

//! Credentials that the edge presents to brokers.

use std::time::Duration;

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{ApiKey, Direction, RequestHead, Struct, Value, layout, response};

use crate::{
    broker::{Broker, FrameStream},
    edge::{Edge, open_api},
    heartbeat, response_frame,
};

/// An API whose edge logs in to the cluster by a mechanism.
pub(crate) fn api(broker: &Broker, mechanism: &serde_json::Value) -> serde_json::Value {
    let mut api = open_api("orders", broker.address);
    let endpoint = &mut api["endpointGroups"][0]["endpoints"][0];
    endpoint["inheritConfiguration"] = json!(false);
    endpoint["sharedConfigurationOverride"] = json!({
        "security": {"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}},
    });
    api
}

/// Accepts every login, with the given session lifetime. Returns the next other request, and
/// whether a login preceded it.
pub(crate) async fn next_request(upstream: &mut FrameStream, session: Duration) -> (Bytes, bool) {
    let mut has_logged_in = false;
    loop {
        let frame = upstream.receive().await.unwrap();
        let head = RequestHead::read(&frame).unwrap();
        let is_login = [ApiKey::SASL_HANDSHAKE, ApiKey::SASL_AUTHENTICATE].contains(&head.key);
        if !is_login {
            return (frame, has_logged_in);
        }
        has_logged_in = true;
        let layout = layout(Direction::Response, head.key, head.version).unwrap();
        let mut body = Struct::blank(layout);
        let lifetime = session.as_millis().try_into().unwrap();
        body.set("SessionLifetimeMs", Value::Int(lifetime));
        upstream
            .send_frame(response(head.key, head.version, head.correlation, &body))
            .await;
    }
}

/// A broker closes the connection if a request arrives after the session has expired (KIP-368).
#[tokio::test]
async fn reauthenticates_before_request_after_expiry() {
    const SESSION: Duration = Duration::from_millis(50);
    let mut broker = Broker::start().await;
    let mechanism = json!({"type": "PLAIN", "username": "{#client.id}", "password": "hush"});
    let edge = Edge::start(&[api(&broker, &mechanism)], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    assert_eq!(
        next_request(&mut upstream, SESSION).await,
        (heartbeat(1), true)
    );
    upstream
        .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 1))
        .await;
    client.receive().await.unwrap();
    // The session expires here.
    tokio::time::sleep(SESSION).await;
    client.send(&heartbeat(2)).await;
    assert_eq!(
        next_request(&mut upstream, SESSION).await,
        (heartbeat(2), true)
    );
}

#[tokio::test]
async fn sasl_extensions_are_sent_beside_the_token() {
    let mut broker = Broker::start().await;
    let mechanism = json!({"type": "OAUTHBEARER_TOKEN", "token": "t", "saslExtensions": [
        {"extensionKey": "logicalCluster", "extensionValue": "lkc-1"},
        {"extensionKey": "extension_identityPoolId", "extensionValue": "pool-{#client.id}"},
    ]});
    let edge = Edge::start(&[api(&broker, &mechanism)], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    let handshake = RequestHead::read(&upstream.receive().await.unwrap()).unwrap();
    let agreed = response_frame(handshake.key, handshake.version, handshake.correlation);
    upstream.send_frame(agreed).await;
    let expected =
        b"n,,\x01auth=Bearer t\x01logicalCluster=lkc-1\x01identityPoolId=pool-test\x01\x01";
    let sent = upstream.receive().await.unwrap();
    assert!(sent.ends_with(expected), "{sent:?}");
}

#[tokio::test]
async fn aws_msk_login_is_signed_per_client() {
    let mut broker = Broker::start().await;
    let mechanism = json!({
        "type": "AWS_MSK_IAM", "accessKey": "{#client.id}", "secretKey": "hush", "region": "eu-west-1",
    });
    let api = api(&broker, &mechanism);
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;

    let mut upstream = broker.accept().await;
    let handshake = RequestHead::read(&upstream.receive().await.unwrap()).unwrap();
    assert_eq!(handshake.key, ApiKey::SASL_HANDSHAKE);
    let agreed = response_frame(handshake.key, handshake.version, handshake.correlation);
    upstream.send_frame(agreed).await;
    let shown = upstream.receive().await.unwrap();
    let head = RequestHead::read(&shown).unwrap();
    let shown = String::from_utf8_lossy(&shown);
    for member in [
        r#""x-amz-credential":"test/"#,
        r#"/eu-west-1/kafka-cluster/aws4_request""#,
        r#""host":"127.0.0.1""#,
        r#""x-amz-signature":""#,
    ] {
        assert!(shown.contains(member), "{member} is not in {shown}");
    }
    assert!(!shown.contains("hush"));

    // Unlike with other mechanisms, the broker's final token is not empty.
    let layout = layout(Direction::Response, head.key, head.version).unwrap();
    let mut body = Struct::blank(layout);
    let welcome = br#"{"version":"2020_10_22","request-id":"1"}"#;
    body.set("AuthBytes", Value::Bytes(welcome.to_vec().into()));
    upstream
        .send_frame(response(head.key, head.version, head.correlation, &body))
        .await;
    let passed = RequestHead::read(&upstream.receive().await.unwrap()).unwrap();
    assert_eq!(passed.key, ApiKey::HEARTBEAT);
}

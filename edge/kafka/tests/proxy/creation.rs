//! Metadata requests for missing topics.

use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{ApiKey, Value, response, response_body};
use tidegate_testkit::TEST_TIMEOUT;

use crate::{
    broker::{Broker, FrameStream, element, metadata},
    edge::{Edge, open_api},
    request_frame,
};

/// `TOPIC_AUTHORIZATION_FAILED`
const DENIED: i64 = 29;
/// `UNKNOWN_TOPIC_OR_PARTITION`
const MISSING: i64 = 3;

#[tokio::test]
async fn denies_auto_creation_without_permission() {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let readers = json!({"authorizations": [{"resources": [
        {"type": "TOPIC", "resourcePatternType": "ANY", "operations": ["READ"]},
    ]}]});
    api["flows"] = json!([{"interact": [{"policy": "kafka-acl", "configuration": readers}]}]);
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let request = request_frame(ApiKey::METADATA, 9, 1, |body| {
        let mut topic = element(body, "Topics");
        topic.set("Name", Value::from("new".to_owned()));
        body.set("Topics", Value::List(vec![Value::Struct(topic)]));
    });
    client.send(&request).await;
    let mut upstream = broker.accept().await;
    let mut missing = metadata(9, broker.address);
    let mut topic = element(&missing, "Topics");
    topic.set("Name", Value::from("new".to_owned()));
    topic.set("ErrorCode", Value::Int(MISSING));
    missing.set("Topics", Value::List(vec![Value::Struct(topic)]));
    let asking = async {
        loop {
            upstream.receive().await.unwrap();
            let response_frame = response(ApiKey::METADATA, 9, 1, &missing);
            upstream.send_frame(response_frame).await;
            let frame = client.receive().await.unwrap();
            let received = response_body(&frame, ApiKey::METADATA, 9).unwrap();
            let topic = received.structs("Topics").next().unwrap();
            if topic.int("ErrorCode") == Some(DENIED) {
                return;
            }
            // The edge has not refreshed the broker's metadata yet.
            assert_eq!(topic.int("ErrorCode"), Some(MISSING));
            client.send(&request).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, asking).await.unwrap();
}

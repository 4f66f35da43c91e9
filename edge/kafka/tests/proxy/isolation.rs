//! Two clusters behind one edge, each with its own topic IDs.

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, RequestHead, Value, response, response_body, typed::ResponseError,
};

use crate::{
    broker::{Broker, FrameStream, element, metadata},
    edge::{Edge, open_api},
    request_frame,
};

const TOPIC: [u8; 16] = [7; 16];

/// Responds to a metadata request with one topic that has the ID and `name`.
async fn respond_metadata(upstream: &mut FrameStream, broker: &Broker, name: &str) {
    let head = RequestHead::read(&upstream.receive().await.unwrap()).unwrap();
    assert_eq!(head.key, ApiKey::METADATA);
    let mut body = metadata(head.version, broker.address);
    let mut topic = element(&body, "Topics");
    topic.set("Name", Value::from(name.to_owned()));
    topic.set("TopicId", Value::Uuid(TOPIC));
    body.set("Topics", Value::List(vec![Value::Struct(topic)]));
    upstream
        .send_frame(response(head.key, head.version, head.correlation, &body))
        .await;
}

fn fetch(correlation: i32) -> Bytes {
    request_frame(ApiKey::FETCH, 13, correlation, |body| {
        let mut topic = element(body, "Topics");
        topic.set("TopicId", Value::Uuid(TOPIC));
        let partition = element(&topic, "Partitions");
        topic.set("Partitions", Value::List(vec![Value::Struct(partition)]));
        body.set("Topics", Value::List(vec![Value::Struct(topic)]));
    })
}

#[tokio::test]
async fn topic_ids_resolve_per_cluster() {
    let (mut left, mut right) = (Broker::start().await, Broker::start().await);
    let rights = json!({"authorizations": [{"resources": [
        {"type": "TOPIC", "resourcePattern": "paid", "operations": ["READ"]},
    ]}]});
    let definitions = [("left", &left), ("right", &right)].map(|(id, broker)| {
        let mut api = open_api(id, broker.address);
        api["flows"] = json!([{"interact": [{"policy": "kafka-acl", "configuration": rights}]}]);
        api
    });
    let edge = Edge::start(&definitions, None, KafkaLimits::default());

    let mut client = FrameStream::connect(edge.port_of("left")).await;
    client
        .send(&request_frame(ApiKey::METADATA, 12, 1, |_| {}))
        .await;
    let mut upstream = left.accept().await;
    respond_metadata(&mut upstream, &left, "paid").await;
    client.receive().await.unwrap();
    client.send(&fetch(2)).await;
    assert_eq!(upstream.receive().await.unwrap(), fetch(2));

    // No client of the other API has looked it up yet, so the edge does.
    let mut client = FrameStream::connect(edge.port_of("right")).await;
    client
        .send(&request_frame(ApiKey::API_VERSIONS, 0, 1, |_| {}))
        .await;
    client.receive().await.unwrap();
    client.send(&fetch(2)).await;
    let mut upstream = right.accept().await;
    respond_metadata(&mut upstream, &right, "salaries").await;
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::FETCH, 13).unwrap();
    let topic = body.structs("Responses").next().unwrap();
    let partition = topic.structs("Partitions").next().unwrap();
    let denied = ResponseError::TopicAuthorizationFailed.code();
    assert_eq!(partition.int("ErrorCode"), Some(denied.into()));
}

//! Access-log records of requests, and per-topic metrics.

use std::sync::Arc;

use serde_json::json;
use tidegate_edge_kafka::KafkaParts;
use tidegate_kafka_codec::{ApiKey, Direction, Frame, Struct, Value, layout, response};
use tidegate_model::Secret;

use crate::{
    broker::{Broker, FrameStream, element, metadata},
    edge::{Edge, LogFile, open_api},
    has, heartbeat, produce, request_frame, response_frame, started, until,
};

#[tokio::test]
async fn denial_is_logged_once() {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let rights = json!({"authorizations": [{"resources": [
        {"type": "TOPIC", "resourcePattern": "old", "operations": ["DELETE"]},
    ]}]});
    api["flows"] = json!([{"interact": [{"policy": "kafka-acl", "configuration": rights}]}]);
    let (log, file) = LogFile::start("denied.log");
    let edge = Edge::start_as(&[api], None, |parts| parts.access_log = Some(log));
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let mut upstream = None;
    for number in 1..=2 {
        let request = request_frame(ApiKey::DELETE_TOPICS, 5, number, |body| {
            let names = ["old", "new"].map(|name| Value::from(name.to_owned()));
            body.set("TopicNames", Value::List(names.into()));
        });
        client.send(&request).await;
        if upstream.is_none() {
            upstream = Some(broker.accept().await);
        }
        let upstream = upstream.as_mut().unwrap();
        upstream.receive().await.unwrap();
        let deleted = response_frame(ApiKey::DELETE_TOPICS, 5, number);
        upstream.send_frame(deleted).await;
        client.receive().await.unwrap();
    }
    drop((client, upstream));
    let records = file.records(edge);
    for member in ["transaction-id", "subscription-id"] {
        let known = &records[0][member];
        assert!(known.is_string(), "{member}");
        assert!(records.iter().all(|one| one[member] == *known), "{member}");
    }
    let requests = records
        .iter()
        .filter(|record| record["http-method"] == "DeleteTopics");
    let requests: Vec<_> = requests
        .map(|record| [&record["uri"], &record["error-key"]])
        .collect();
    let (done, denied) = (json!("old,new"), json!("KAFKA_REQUEST_DENIED"));
    let nothing = json!(null);
    assert_eq!(
        requests,
        [
            [&done, &nothing],
            [&json!("new"), &denied],
            [&done, &nothing]
        ]
    );
}

#[tokio::test]
async fn api_with_analytics_disabled_is_not_logged() {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    api["analytics"] = json!({"enabled": false});
    let (log, file) = LogFile::start("silent.log");
    let edge = Edge::start_as(&[api], None, |parts| parts.access_log = Some(log));
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    broker.accept().await.receive().await.unwrap();
    drop(client);
    assert!(file.records(edge).is_empty());
}

#[tokio::test]
async fn connections_and_bytes_are_counted_by_application() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let name = "tidegate_edge_kafka_application";
    let labels = r#"api="orders",application="1",key="""#;
    let open = |count: u8| format!("{name}_connections{{{labels}}} {count}");
    let bytes = heartbeat(1).len();
    let sent = format!(r#"{name}_bytes_total{{{labels},to="cluster"}} {bytes}"#);
    until(|| has(&edge, &open(1))).await;
    until(|| has(&edge, &sent)).await;
    drop((client, upstream));
    until(|| has(&edge, &open(0))).await;
    until(|| has(&edge, &sent)).await;
}

/// Has an edge count records by topic.
pub(crate) fn count_topics(parts: &mut KafkaParts) {
    let settings = [("kafka.metrics.topics".to_owned(), "true".to_owned())];
    parts.settings.policy_settings = Secret::new(Arc::new(settings.into()));
}

/// A produce response for partition 0 of a topic; 0 is no error.
fn produced(correlation: i32, topic: &str, error: i64) -> Frame {
    let layout = layout(Direction::Response, ApiKey::PRODUCE, 9).unwrap();
    let mut body = Struct::blank(layout);
    let mut about = element(&body, "Responses");
    let mut partition = element(&about, "PartitionResponses");
    partition.set("ErrorCode", Value::Int(error));
    about.set("Name", Value::from(topic.to_owned()));
    let partitions = Value::List(vec![Value::Struct(partition)]);
    about.set("PartitionResponses", partitions);
    body.set("Responses", Value::List(vec![Value::Struct(about)]));
    response(ApiKey::PRODUCE, 9, correlation, &body)
}

/// Waits until so many bytes have passed for a topic.
async fn counted(edge: &Edge, topic: &str, to: &str, bytes: usize) {
    let labels = format!(r#"api="orders",application="1",topic="{topic}",to="{to}""#);
    let line = format!("tidegate_edge_kafka_topic_bytes_total{{{labels}}} {bytes}");
    until(|| has(edge, &line)).await;
}

/// Clients since Kafka 4 name topics by their IDs alone.
#[tokio::test]
async fn counts_records_by_topic_when_enabled() {
    let mut broker = Broker::start().await;
    let apis = [open_api("orders", broker.address)];
    let edge = Edge::start_as(&apis, None, count_topics);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::METADATA, 12, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let mut known = metadata(12, broker.address);
    let mut topic = element(&known, "Topics");
    topic.set("Name", Value::from("paid".to_owned()));
    topic.set("TopicId", Value::Uuid([7; 16]));
    known.set("Topics", Value::List(vec![Value::Struct(topic)]));
    let known = response(ApiKey::METADATA, 12, 1, &known);
    upstream.send_frame(known).await;
    client.receive().await.unwrap();

    client.send(&produce(9, 2, 1, 100)).await;
    upstream.receive().await.unwrap();
    upstream.send_frame(produced(2, "orders", 0)).await;
    client.receive().await.unwrap();
    client
        .send(&request_frame(ApiKey::FETCH, 13, 3, |_| {}))
        .await;
    upstream.receive().await.unwrap();
    let layout = layout(Direction::Response, ApiKey::FETCH, 13).unwrap();
    let mut fetched = Struct::blank(layout);
    let mut topic = element(&fetched, "Responses");
    topic.set("TopicId", Value::Uuid([7; 16]));
    let mut partition = element(&topic, "Partitions");
    partition.set("Records", Value::Bytes(vec![9; 50].into()));
    topic.set("Partitions", Value::List(vec![Value::Struct(partition)]));
    fetched.set("Responses", Value::List(vec![Value::Struct(topic)]));
    let fetched = response(ApiKey::FETCH, 13, 3, &fetched);
    upstream.send_frame(fetched).await;
    client.receive().await.unwrap();
    counted(&edge, "orders", "cluster", 100).await;
    counted(&edge, "paid", "client", 50).await;
}

#[tokio::test]
async fn nonexistent_topics_are_not_counted() {
    let mut broker = Broker::start().await;
    let apis = [open_api("orders", broker.address)];
    let edge = Edge::start_as(&apis, None, count_topics);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&produce(9, 1, 1, 100)).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    upstream.send_frame(produced(1, "orders", 3)).await;
    client.receive().await.unwrap();
    // No response confirms that the topic exists.
    client.send(&produce(9, 2, 0, 30)).await;
    upstream.receive().await.unwrap();
    counted(&edge, "(others)", "cluster", 30).await;
    assert!(!edge.scrape().contains(r#"topic="orders""#));

    client.send(&produce(9, 3, 1, 100)).await;
    upstream.receive().await.unwrap();
    upstream.send_frame(produced(3, "orders", 0)).await;
    client.receive().await.unwrap();
    client.send(&produce(9, 4, 0, 30)).await;
    counted(&edge, "orders", "cluster", 130).await;
}

#[tokio::test]
async fn rejected_records_are_not_counted() {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let rights = json!({"authorizations": [{"resources": [
        {"type": "TOPIC", "resourcePattern": "orders", "operations": ["WRITE"]},
    ]}]});
    api["flows"] = json!([{"interact": [{"policy": "kafka-acl", "configuration": rights}]}]);
    let edge = Edge::start_as(&[api], None, count_topics);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let request = request_frame(ApiKey::PRODUCE, 9, 1, |body| {
        let topics = ["orders", "salaries"].map(|name| {
            let mut topic = element(body, "TopicData");
            topic.set("Name", Value::from(name.to_owned()));
            let mut partition = element(&topic, "PartitionData");
            partition.set("Records", Value::Bytes(vec![7; 100].into()));
            topic.set("PartitionData", Value::List(vec![Value::Struct(partition)]));
            Value::Struct(topic)
        });
        body.set("Acks", Value::Int(1));
        body.set("TopicData", Value::List(topics.into()));
    });
    client.send(&request).await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    upstream.send_frame(produced(1, "orders", 0)).await;
    counted(&edge, "orders", "cluster", 100).await;
    assert!(!edge.scrape().contains("salaries"));
}

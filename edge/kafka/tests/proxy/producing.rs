//! Produce requests and their responses, for a client whose names are mapped.

use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{ApiKey, Direction, Struct, Value, layout, response, response_body};
use tokio::io::AsyncWriteExt as _;

use crate::{
    broker::{Broker, FrameStream, element},
    edge::{Edge, open_api},
    limits::framed,
    produce, request_frame, response_frame,
};

async fn mapping(client: &str) -> (Broker, Edge) {
    let broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let names = json!({"mappings": [{"client": client, "broker": "prod.v2"}]});
    api["flows"] =
        json!([{"interact": [{"policy": "kafka-topic-mapping", "configuration": names}]}]);
    (broker, Edge::start(&[api], None, KafkaLimits::default()))
}

/// A response about one partition.
fn produced(version: i16, name: &str, message: Option<&str>) -> Struct {
    let mut body = Struct::blank(layout(Direction::Response, ApiKey::PRODUCE, version).unwrap());
    let mut topic = element(&body, "Responses");
    let mut partition = element(&topic, "PartitionResponses");
    partition.set("BaseOffset", Value::Int(1234));
    if let Some(message) = message {
        partition.set("ErrorMessage", Value::from(message.to_owned()));
    }
    topic.set("Name", Value::from(name.to_owned()));
    topic.set("TopicId", Value::Uuid([7; 16]));
    topic.set(
        "PartitionResponses",
        Value::List(vec![Value::Struct(partition)]),
    );
    body.set("Responses", Value::List(vec![Value::Struct(topic)]));
    body
}

#[tokio::test]
async fn response_is_rewritten_if_it_has_a_name_or_a_message() {
    let (mut broker, edge) = mapping("orders").await;
    let messages = (
        Some("No key in partition prod.v2-0"),
        Some("No key in partition orders-0"),
    );
    for (version, (sent, expected)) in [(13, (None, None)), (13, messages), (9, (None, None))] {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        let acks = |body: &mut Struct| body.set("Acks", Value::Int(1));
        client
            .send(&request_frame(ApiKey::PRODUCE, version, 1, acks))
            .await;
        let mut upstream = broker.accept().await;
        upstream.receive().await.unwrap();
        let body = produced(version, "prod.v2", sent);
        upstream
            .send_frame(response(ApiKey::PRODUCE, version, 1, &body))
            .await;
        let received = response_body(&client.receive().await.unwrap(), ApiKey::PRODUCE, version);
        assert_eq!(received.unwrap(), produced(version, "orders", expected));
    }
}

#[tokio::test]
async fn requests_keep_their_order_wherever_the_client_pauses() {
    let (mut broker, edge) = mapping("stock").await;
    let sizes = [10, 65_500, 4090, 131_072, 1, 300_000, 65_500, 10];
    // Every other request has acks=0.
    let requests = (0..).zip(sizes);
    let requests: Vec<_> = requests
        .map(|(number, size)| produce(9, number, (number % 2).into(), size))
        .collect();
    let frames: Vec<_> = requests.iter().map(|request| framed(request)).collect();
    for ahead in [0, 2, 4, 30] {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.0.write_all(&frames[0][..ahead]).await.unwrap();
        let mut upstream = None;
        for (number, index) in (0..).zip(0..frames.len()) {
            // The edge waits with the start of the next request in its buffer.
            let next = frames.get(index + 1).map_or(&[][..], |next| &next[..ahead]);
            client
                .0
                .write_all(&[&frames[index][ahead..], next].concat())
                .await
                .unwrap();
            if upstream.is_none() {
                upstream = Some(broker.accept().await);
            }
            let upstream = upstream.as_mut().unwrap();
            assert!(upstream.receive().await.unwrap() == requests[index]);
            if number % 2 == 1 {
                let response = response_frame(ApiKey::PRODUCE, 9, number);
                upstream.send_frame(response.clone()).await;
                assert_eq!(client.receive().await.unwrap(), response.content());
            }
        }
    }
}

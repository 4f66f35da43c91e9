//! Plays both the client and the broker of one connection.

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Struct, Value, error_response, layout, response, response_body,
};

use crate::{
    broker::{Broker, FrameStream, element},
    edge::Edge,
    heartbeat, request_frame, response_frame,
};

/// The last version of Produce and Fetch that names topics.
const VERSION: i16 = 12;

pub(super) struct Connection {
    client: FrameStream,
    broker: FrameStream,
}

/// Gives a message one topic with one partition. `lists` names the two arrays.
fn fill(body: &mut Struct, lists: [&str; 2], name: &str, records: &Bytes) {
    let mut topic = element(body, lists[0]);
    let mut partition = element(&topic, lists[1]);
    partition.set("Records", Value::Bytes(records.clone()));
    for field in ["Name", "Topic"] {
        topic.set(field, Value::from(name.to_owned()));
    }
    topic.set(lists[1], Value::List(vec![Value::Struct(partition)]));
    body.set(lists[0], Value::List(vec![Value::Struct(topic)]));
}

/// Returns the records of a message's partition, or its error code.
fn records(body: &Struct, lists: [&str; 2]) -> Result<Bytes, i64> {
    let topic = body.structs(lists[0]).next().unwrap();
    let partition = topic.structs(lists[1]).next().unwrap();
    match partition.int("ErrorCode") {
        None | Some(0) => Ok(partition
            .get("Records")
            .and_then(Value::as_bytes)
            .cloned()
            .unwrap_or_default()),
        Some(code) => Err(code),
    }
}

fn request_body(frame: &Bytes) -> Struct {
    RequestHead::read(frame).unwrap().read_body(frame).unwrap()
}

impl Connection {
    pub(super) async fn open(edge: &Edge, broker: &mut Broker) -> Self {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.send(&heartbeat(0)).await;
        let mut broker = broker.accept().await;
        broker.receive().await.unwrap();
        broker
            .send_frame(response_frame(ApiKey::HEARTBEAT, 4, 0))
            .await;
        client.receive().await.unwrap();
        Self { client, broker }
    }

    /// Returns what reaches the broker, or the client's error code.
    pub(super) async fn produce(&mut self, batch: &Bytes) -> Result<Bytes, i64> {
        let (key, lists) = (ApiKey::PRODUCE, ["TopicData", "PartitionData"]);
        let request = request_frame(key, VERSION, 1, |body| {
            body.set("Acks", Value::Int(-1));
            fill(body, lists, "orders", batch);
        });
        self.client.send(&request).await;
        let outcome = |frame: Option<Bytes>| {
            let body = response_body(&frame.unwrap(), key, VERSION).unwrap();
            records(&body, ["Responses", "PartitionResponses"])
        };
        let forwarded = tokio::select! {
            frame = self.broker.receive() => request_body(&frame.unwrap()),
            frame = self.client.receive() => return outcome(frame),
        };
        let stored = error_response(key, VERSION, &forwarded, 0).unwrap();
        self.broker
            .send_frame(response(key, VERSION, 1, &stored))
            .await;
        outcome(self.client.receive().await).unwrap();
        records(&forwarded, lists)
    }

    /// Returns what reaches the client, or its error code.
    pub(super) async fn fetch(&mut self, batch: &Bytes) -> Result<Bytes, i64> {
        let (key, lists) = (ApiKey::FETCH, ["Responses", "Partitions"]);
        let request = request_frame(key, VERSION, 1, |body| {
            body.set("ReplicaId", Value::Int(-1));
            body.set("SessionEpoch", Value::Int(-1));
            fill(body, ["Topics", "Partitions"], "orders", &Bytes::new());
        });
        self.client.send(&request).await;
        let forwarded = request_body(&self.broker.receive().await.unwrap());
        let topic = forwarded.structs("Topics").next().unwrap();
        let mut body = Struct::blank(layout(Direction::Response, key, VERSION).unwrap());
        fill(&mut body, lists, topic.text("Topic").unwrap(), batch);
        self.broker
            .send_frame(response(key, VERSION, 1, &body))
            .await;
        let frame = self.client.receive().await.unwrap();
        records(&response_body(&frame, key, VERSION).unwrap(), lists)
    }
}

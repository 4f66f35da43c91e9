//! Fetch responses whose last records are filtered or aborted.

use bytes::Bytes;
use serde_json::json;
use tidegate_edge_kafka::KafkaLimits;
use tidegate_kafka_codec::{
    ApiKey, Direction, Struct, Value, layout,
    records::{Compression, NewBatch, Record},
    response, response_body,
};

use crate::{
    broker::{Broker, FrameStream, element},
    edge::{Edge, open_api},
    growth::batches,
    request_frame,
};

fn batch(offset: i64, keys: &[&'static str]) -> Vec<u8> {
    let records = keys
        .iter()
        .map(|key| Record {
            key: Some(Bytes::from(*key)),
            ..Record::default()
        })
        .collect();
    let batch = NewBatch {
        producer_id: 7,
        producer_epoch: 0,
        sequence: 0,
        timestamp_ms: 0,
        compression: Compression::Gzip,
        records,
    };
    [&offset.to_be_bytes()[..], &batch.encode().unwrap()[8..]].concat()
}

/// Describes the batches that a client gets, if any transaction of producer 7 is aborted.
async fn fetched(version: i16, records: &[Vec<u8>]) -> Vec<String> {
    let mut broker = Broker::start().await;
    let mut api = open_api("orders", broker.address);
    let filter = json!({"filter": "{#message.key != 'hidden'}"});
    api["flows"] =
        json!([{"subscribe": [{"policy": "kafka-message-filtering", "configuration": filter}]}]);
    let edge = Edge::start(&[api], None, KafkaLimits::default());
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::FETCH, version, 1, |body| {
            body.set("ReplicaId", Value::Int(-1))
        }))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();

    let one = |element| Value::List(vec![Value::Struct(element)]);
    let mut body = Struct::blank(layout(Direction::Response, ApiKey::FETCH, version).unwrap());
    let mut topic = element(&body, "Responses");
    let mut partition = element(&topic, "Partitions");
    let mut aborted = element(&partition, "AbortedTransactions");
    aborted.set("ProducerId", Value::Int(7));
    partition.set("AbortedTransactions", one(aborted));
    partition.set("Records", Value::Bytes(records.concat().into()));
    topic.set("Topic", Value::from("orders".to_owned()));
    topic.set("Partitions", one(partition));
    body.set("Responses", one(topic));
    upstream
        .send_frame(response(ApiKey::FETCH, version, 1, &body))
        .await;

    let body = response_body(&client.receive().await.unwrap(), ApiKey::FETCH, version).unwrap();
    let topic = body.structs("Responses").next().unwrap();
    let partition = topic.structs("Partitions").next().unwrap();
    assert_eq!(
        partition.structs("AbortedTransactions").count(),
        usize::from(version < 11)
    );
    batches(partition)
        .into_iter()
        .map(|batch| {
            batch.records(1000).unwrap();
            let kind = if batch.is_control() {
                "control"
            } else {
                "data"
            };
            format!(
                "{}..{}: {} {kind}",
                batch.base_offset(),
                batch.next_offset(),
                batch.count()
            )
        })
        .collect()
}

#[tokio::test]
async fn the_last_offset_has_a_record_or_a_control_record() {
    let hidden = [batch(0, &["hidden"; 3])];
    assert_eq!(fetched(11, &hidden).await, ["2..3: 1 control"]);
    assert_eq!(fetched(10, &hidden).await, ["0..3: 0 data"]);
    assert_eq!(
        fetched(11, &[batch(5, &["a", "hidden", "hidden"])]).await,
        ["5..7: 1 data", "7..8: 1 control"]
    );
    assert_eq!(
        fetched(11, &[batch(5, &["hidden", "a"])]).await,
        ["5..7: 1 data"]
    );
}

#[tokio::test]
async fn aborted_records_reach_neither_steps_nor_the_client() {
    let mut aborted = batch(0, &["a", "b"]);
    // The flag of transactions. A step would now fail at the checksum.
    aborted[22] |= 1 << 4;
    assert_eq!(
        fetched(11, &[aborted, batch(2, &["c"])]).await,
        ["0..2: 0 data", "2..3: 1 data"]
    );
}

//! Gateway cost of produce and fetch requests and their responses, with and without name policies.
#![expect(
    clippy::expect_used,
    clippy::panic,
    reason = "a benchmark ends when something is not as it was made"
)]

use std::{borrow::Cow, hint::black_box, sync::Arc};

use bytes::Bytes;
use criterion::{Criterion, criterion_group, criterion_main};
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Struct, Text, Value, layout, request, response,
};
use tidegate_kafka_rewrite::{ClientPolicy, Cluster, RequestAction, Rewriter};
use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

const PARTITIONS: i64 = 8;
const BATCH_BYTES: usize = 16 * 1024;

#[derive(Debug)]
struct Tenant;

impl KafkaNames for Tenant {
    fn allows(&self, _resource: KafkaResource, name: &str, _operation: KafkaOperation) -> bool {
        name.starts_with("orders")
    }

    fn to_broker<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(format!("shop.{name}").into())
    }

    fn to_client<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        name.strip_prefix("shop.").map(Cow::Borrowed)
    }

    fn renames(&self) -> bool {
        true
    }
}

#[derive(Debug)]
struct StaticCluster;

impl Cluster for StaticCluster {
    fn address(&self, _node: i32) -> Option<(Text, u16)> {
        Some((Text::from_static_str("gateway"), 9092))
    }

    fn topic(&self, _id: [u8; 16]) -> Option<Text> {
        Some(Text::from_static_str("shop.orders"))
    }

    fn learn_topic(&self, _id: [u8; 16], _name: &Text) {}

    fn learn_broker(&self, _node: i32, _host: &str, _port: u16) {}
}

/// A message about some partitions of a topic, with records in each.
fn message(
    direction: Direction,
    key: ApiKey,
    version: i16,
    arrays: [&str; 2],
    name: &str,
) -> Struct {
    let body = layout(direction, key, version).expect("the version is known");
    let inner = |layout: &'static tidegate_kafka_codec::Layout, field: &str| {
        let field = &layout.fields()[layout.position(field).expect("the field is known")];
        field.shape.layout().expect("it is an array of structures")
    };
    let topics = inner(body, arrays[0]);
    let partitions = (0..PARTITIONS).map(|index| {
        let mut partition = Struct::blank(inner(topics, arrays[1]));
        partition.set("Index", Value::Int(index));
        partition.set("PartitionIndex", Value::Int(index));
        partition.set("Records", Value::Bytes(Bytes::from(vec![7; BATCH_BYTES])));
        Value::Struct(partition)
    });
    let mut topic = Struct::blank(topics);
    topic.set("Name", name.to_owned().into());
    topic.set("Topic", name.to_owned().into());
    topic.set("TopicId", Value::Uuid([1; 16]));
    topic.set(arrays[1], Value::List(partitions.collect()));
    let mut body = Struct::blank(body);
    body.set("Acks", Value::Int(-1));
    body.set(arrays[0], Value::List(vec![Value::Struct(topic)]));
    body
}

fn exchange(rewriter: &mut Rewriter, request_bytes: &Bytes, response_bytes: &Bytes) {
    let head = RequestHead::read(request_bytes).expect("it is a request");
    let RequestAction::Forward {
        frame,
        pending: mut request_fields,
    } = rewriter.request(&head, request_bytes.clone())
    else {
        panic!("it does not reach the broker");
    };
    black_box(frame);
    let outcome = rewriter.response(&mut request_fields, response_bytes.clone());
    black_box(outcome.expect("it is a response"));
}

fn messages(criterion: &mut Criterion) {
    for (key, version, request_arrays, response_arrays) in [
        (
            ApiKey::PRODUCE,
            12,
            ["TopicData", "PartitionData"],
            ["Responses", "PartitionResponses"],
        ),
        (
            ApiKey::FETCH,
            12,
            ["Topics", "Partitions"],
            ["Responses", "Partitions"],
        ),
        (
            ApiKey::FETCH,
            17,
            ["Topics", "Partitions"],
            ["Responses", "Partitions"],
        ),
    ] {
        let head = RequestHead {
            key,
            version,
            correlation: 1,
            client_id: Some(Text::from_static_str("bench")),
            body: 0,
        };
        let request_bytes = message(Direction::Request, key, version, request_arrays, "orders");
        let request_bytes = request(&head, &request_bytes).content();
        for (steps, name) in [("as it came", "orders"), ("other names", "shop.orders")] {
            let response_bytes = message(Direction::Response, key, version, response_arrays, name);
            let response_bytes = response(key, version, 1, &response_bytes).content();
            let names: Vec<Arc<dyn KafkaNames>> = match steps {
                "as it came" => Vec::new(),
                _ => vec![Arc::new(Tenant)],
            };
            let client = ClientPolicy {
                names,
                ..ClientPolicy::default()
            };
            let mut rewriter = Rewriter::new(client, Arc::new(StaticCluster));
            criterion.bench_function(&format!("{key} {version}, {steps}"), |bencher| {
                bencher.iter(|| exchange(&mut rewriter, &request_bytes, &response_bytes));
            });
        }
    }
}

criterion_group!(benches, messages);
criterion_main!(benches);

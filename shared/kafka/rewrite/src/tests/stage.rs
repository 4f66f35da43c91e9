//! Both sides of a rewriter: a client with rights and names, a cluster, and what they say to each other.
//!
//! Names are `ours-…` for clients and `real-…` for brokers, hosts `gate` and `back`: of the same length, so that a frame can be
//! translated byte by byte, without knowing where in it the names are.

use std::{borrow::Cow, collections::HashMap, sync::Arc};

use bytes::Bytes;
use tidegate_kafka_codec::{
    ApiKey, Frame, RequestHead, Struct, Text, refusal, request, response, response_body,
};
use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

use crate::{Asked, Client, Cluster, Inward, Outward, Rewriter};

pub(super) const PORT: u16 = 9092;

/// A tenant: knows only what begins with its prefix. It may manage the cluster.
#[derive(Debug)]
pub(super) struct Tenant;

impl KafkaNames for Tenant {
    fn inward<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(format!("real-{}", name.strip_prefix("ours-")?).into())
    }

    fn outward<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(format!("ours-{}", name.strip_prefix("real-")?).into())
    }

    fn renames(&self) -> bool {
        true
    }

    fn grants(&self, _operation: KafkaOperation) -> bool {
        true
    }
}

/// Denies all that is called secret, creating anything but topics that are called new, and knowing how the newest is configured.
#[derive(Debug)]
pub(super) struct Rights;

impl KafkaNames for Rights {
    fn allows(&self, resource: KafkaResource, name: &str, operation: KafkaOperation) -> bool {
        !name.contains("secret")
            && (operation != KafkaOperation::DescribeConfigs || !name.contains("newest"))
            && (operation != KafkaOperation::Create
                || resource == KafkaResource::Topic && name.contains("new"))
    }
}

#[derive(Debug, Default)]
pub(super) struct FakeCluster {
    pub(super) topics: HashMap<[u8; 16], Text>,
    pub(super) creates_no_topics: bool,
}

impl Cluster for FakeCluster {
    fn address(&self, _node: i32) -> Option<(Text, u16)> {
        Some((Text::from_static_str("gate"), PORT))
    }

    fn topic(&self, id: [u8; 16]) -> Option<Text> {
        self.topics.get(&id).cloned()
    }

    fn learn(&self, _id: [u8; 16], _name: &Text) {}

    fn creates_topics(&self) -> bool {
        !self.creates_no_topics
    }

    fn learn_broker(&self, _node: i32, host: &str, port: u16) {
        assert_eq!((host, port), ("back", PORT));
    }
}

/// The id of a topic, whoever names it.
pub(super) fn id(name: &str) -> [u8; 16] {
    let name = name.trim_start_matches("ours-").trim_start_matches("real-");
    let mut id = [1; 16];
    for (to, from) in id.iter_mut().zip(name.bytes()) {
        *to = from | 0x80;
    }
    id
}

pub(super) fn rewriter(names: Vec<Arc<dyn KafkaNames>>) -> Rewriter {
    before(FakeCluster::default(), names)
}

/// Rights decide on the client's names.
pub(super) fn tenant() -> Rewriter {
    rewriter(vec![Arc::new(Rights), Arc::new(Tenant)])
}

/// What stands before a cluster that has a few topics.
pub(super) fn before(mut cluster: FakeCluster, names: Vec<Arc<dyn KafkaNames>>) -> Rewriter {
    let known = ["real-a", "real-b", "real-secret", "real-new", "else-a"];
    let topics = known.map(|name| (id(name), Text::from_static_str(name)));
    cluster.topics = topics.into();
    let client = Client {
        names,
        ..Client::default()
    };
    Rewriter::new(client, Arc::new(cluster))
}

pub(super) fn head(key: ApiKey, version: i16) -> RequestHead {
    RequestHead {
        key,
        version,
        correlation: 7,
        client_id: Some(Text::from_static_str("me")),
        body: 0,
    }
}

/// Sends a request of a client.
pub(super) fn send(rewriter: &mut Rewriter, key: ApiKey, version: i16, body: &Struct) -> Inward {
    let frame = request(&head(key, version), body).content();
    let head = RequestHead::read(&frame).unwrap();
    rewriter.request(&head, frame)
}

/// What the broker gets of a request.
pub(super) fn arrived(frame: &Frame) -> Struct {
    let frame = frame.content();
    RequestHead::read(&frame)
        .unwrap()
        .read_body(&frame)
        .unwrap()
}

/// What the client gets of a response.
pub(super) fn returned(rewriter: &mut Rewriter, mut asked: Asked, body: &Struct) -> Bytes {
    let frame = response(asked.key, asked.version, asked.correlation, body).content();
    heard(rewriter, &mut asked, frame)
}

/// What the client gets of a frame of the broker.
pub(super) fn heard(rewriter: &mut Rewriter, asked: &mut Asked, frame: Bytes) -> Bytes {
    match rewriter.response(asked, frame).unwrap() {
        Outward::Forward(frame) => frame.content(),
        Outward::Undecided(steps) => panic!("{steps:?} wait"),
    }
}

/// The response to a request, by a broker that does all that reaches it.
pub(super) fn converse(
    rewriter: &mut Rewriter,
    key: ApiKey,
    version: i16,
    body: &Struct,
) -> Struct {
    let answer = match send(rewriter, key, version, body) {
        Inward::Forward { frame, asked } => {
            // A refusal with the code for success.
            let done = refusal(key, asked.version, &arrived(&frame), 0).unwrap();
            returned(rewriter, asked, &done)
        }
        Inward::Answer(frame) => frame.content(),
        other => panic!("{key} {version}: {other:?}"),
    };
    response_body(&answer, key, version).unwrap()
}

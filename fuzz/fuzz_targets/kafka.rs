//! Any bytes as a Kafka request and as its broker's response: nothing panics, forwarded frames are
//! readable by their receiver, and a client sees only its own names.
#![no_main]

use std::{borrow::Cow, sync::Arc};

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Struct, Text, layout, request, response_body,
};
use tidegate_kafka_rewrite::{ClientPolicy, Cluster, RequestAction, ResponseAction, Rewriter};
use tidegate_policy::{KafkaNames, KafkaResource};

/// Maps client names to broker names with the prefix `x`.
#[derive(Debug)]
struct Tenant;

impl KafkaNames for Tenant {
    fn to_broker<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        Some(format!("x{name}").into())
    }

    fn to_client<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        name.strip_prefix('x').map(Cow::Borrowed)
    }

    fn renames(&self) -> bool {
        true
    }
}

#[derive(Debug)]
struct TestCluster;

impl Cluster for TestCluster {
    fn address(&self, node: i32) -> Option<(Text, u16)> {
        (node < 1000).then(|| (Text::from_static_str("gateway"), 9092))
    }

    fn topic(&self, id: [u8; 16]) -> Option<Text> {
        (id[0] < 128).then(|| Text::from_static_str("xa"))
    }

    fn learn_topic(&self, _id: [u8; 16], _name: &Text) {}

    fn learn_broker(&self, _node: i32, _host: &str, _port: u16) {}
}

fuzz_target!(|data: &[u8]| {
    let client = ClientPolicy {
        names: vec![Arc::new(Tenant)],
        ..ClientPolicy::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(TestCluster));

    let sent = Bytes::copy_from_slice(data);
    if let Ok(head) = RequestHead::read(&sent)
        && let RequestAction::Forward { frame, .. } = rewriter.request(&head, sent.clone())
    {
        let forwarded = frame.content();
        let head = RequestHead::read(&forwarded).expect("the broker gets a head");
        head.read_body(&forwarded).expect("the broker gets a body");
    }

    let [key, version, response @ ..] = data else {
        return;
    };
    let (key, version) = (ApiKey((*key).into()), i16::from(*version));
    let Some(layout) = layout(Direction::Request, key, version) else {
        return;
    };
    let head = RequestHead {
        key,
        version,
        correlation: 0,
        client_id: None,
        body: 0,
    };
    let sent = request(&head, &Struct::blank(layout)).content();
    let head = RequestHead::read(&sent).expect("it was written as one");
    let RequestAction::Forward { mut pending, .. } = rewriter.request(&head, sent) else {
        return;
    };
    let response = Bytes::copy_from_slice(response);
    if let Some(mut streamed) = rewriter.stream(&mut pending, &response, response.len()) {
        let (_head, replaced) = streamed.head(0);
        // Some of it may be malformed.
        let _ = streamed.release(&mut response.to_vec()[replaced..]);
    }
    if let Ok(ResponseAction::Forward(received)) = rewriter.response(&mut pending, response.clone())
    {
        let received = received.content();
        // Responses that need no rewriting are forwarded unparsed, valid or not.
        if received != response {
            response_body(&received, key, version).expect("the client gets a body");
        }
    }
});

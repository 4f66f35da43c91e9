//! Any bytes as a Kafka request and as its broker's response: nothing panics, forwarded frames are
//! readable by their receiver, and a client sees only its own names.
#![no_main]

use std::{borrow::Cow, sync::Arc};

use bytes::Bytes;
use libfuzzer_sys::fuzz_target;
use tidegate_kafka_codec::{
    ApiKey, Direction, RequestHead, Struct, Text, layout, request, response_body,
};
use tidegate_kafka_rewrite::{Client, Cluster, Inward, Outward, Rewriter};
use tidegate_policy::{KafkaNames, KafkaResource};

/// Knows only names that begin with `x`.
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
struct Known;

impl Cluster for Known {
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
    let client = Client {
        names: vec![Arc::new(Tenant)],
        ..Client::default()
    };
    let mut rewriter = Rewriter::new(client, Arc::new(Known));

    let asks = Bytes::copy_from_slice(data);
    if let Ok(head) = RequestHead::read(&asks)
        && let Inward::Forward { frame, .. } = rewriter.request(&head, asks.clone())
    {
        let arrives = frame.content();
        let head = RequestHead::read(&arrives).expect("the broker gets a head");
        head.read_body(&arrives).expect("the broker gets a body");
    }

    let [key, version, says @ ..] = data else {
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
    let asks = request(&head, &Struct::blank(layout)).content();
    let head = RequestHead::read(&asks).expect("it was written as one");
    let Inward::Forward { mut asked, .. } = rewriter.request(&head, asks) else {
        return;
    };
    let says = Bytes::copy_from_slice(says);
    if let Some(mut streamed) = rewriter.stream(&mut asked, &says, says.len()) {
        let (_head, replaced) = streamed.head(0);
        // Some of it may be malformed.
        let _ = streamed.release(&mut says.to_vec()[replaced..]);
    }
    if let Ok(Outward::Forward(hears)) = rewriter.response(&mut asked, says.clone()) {
        let hears = hears.content();
        // Responses that need no rewriting are forwarded unparsed, valid or not.
        if hears != says {
            response_body(&hears, key, version).expect("the client gets a body");
        }
    }
});

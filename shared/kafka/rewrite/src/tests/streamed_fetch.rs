//! Long fetch responses that are streamed to clients.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::json;
use tidegate_kafka_codec::{ApiKey, Direction, Struct, Value, layout, response, response_body};

use super::{
    sample::Sample,
    script::message,
    stage::{Tenant, heard, rewriter, send, tenant},
};
use crate::{Asked, Inward, Rewriter};

/// Sends a fetch request.
fn fetch(rewriter: &mut Rewriter, version: i16, asks: &serde_json::Value) -> Asked {
    let asks = message(Direction::Request, ApiKey::FETCH, version, asks);
    match send(rewriter, ApiKey::FETCH, version, &asks) {
        Inward::Forward { asked, .. } => asked,
        other => panic!("{version}: {other:?}"),
    }
}

/// What a client gets of a response that arrives in pieces; `None` if it is not streamed.
fn streamed(
    rewriter: &mut Rewriter,
    asked: &mut Asked,
    said: &Bytes,
    mut next: impl FnMut() -> usize,
) -> Option<Bytes> {
    let mut arrived = 0;
    let mut response_stream = loop {
        let beginning = said.slice(..arrived);
        if let Some(response_stream) = rewriter.stream(asked, &beginning, said.len()) {
            break response_stream;
        }
        if arrived == said.len() {
            return None;
        }
        arrived = said.len().min(arrived + next());
    };
    let (head, replaced) = response_stream.head(0);
    let mut wire = said.to_vec();
    let mut gone = replaced;
    while !response_stream.is_released() {
        let released = response_stream.release(&mut wire[gone..arrived]).unwrap();
        if released == 0 {
            assert!(arrived < said.len(), "it waits for more than there is");
            arrived = said.len().min(arrived + next());
        }
        gone += released;
        // Records may be released before they arrive.
        arrived = arrived.max(gone);
    }
    assert_eq!(gone, said.len());
    Some([&head[..], &wire[replaced..]].concat().into())
}

/// Compares a streamed response with the same one rewritten as a whole.
fn check(mut rewriter: Rewriter, version: i16, says: &Struct, next: impl FnMut() -> usize) {
    let key = ApiKey::FETCH;
    let said = response(key, version, 7, says).content();
    let mut asked = fetch(&mut rewriter, version, &json!({}));
    let in_pieces = streamed(&mut rewriter, &mut asked, &said, next);
    let whole = heard(&mut rewriter, &mut asked, said);
    let Some(in_pieces) = in_pieces else {
        let topics = says.structs("Responses").count();
        assert!(version < 13 && topics > 1, "{version}: {says:?}");
        return;
    };
    if says.structs("NodeEndpoints").count() == 0 {
        assert_eq!(in_pieces, whole, "{version}: {says:?}");
        return;
    }
    let in_pieces = response_body(&in_pieces, key, version).unwrap();
    let whole = response_body(&whole, key, version).unwrap();
    for ((field, found), (_, expected)) in in_pieces.iter().zip(whole.iter()) {
        match field.name {
            "NodeEndpoints" => assert_eq!(*found, Value::List(Vec::new())),
            name => assert_eq!(found, expected, "{version}, {name}: {says:?}"),
        }
    }
}

fn renaming() -> Rewriter {
    rewriter(vec![Arc::new(Tenant)])
}

#[test]
fn a_response_is_the_same_however_it_arrives() {
    for version in 4..=18 {
        let layout = layout(Direction::Response, ApiKey::FETCH, version).unwrap();
        for seed in 0..30 {
            let mut sample = Sample::new(seed, &["real-a", "real-b"], "back");
            let mut says = sample.message(layout);
            if seed % 2 == 0 {
                says.set("NodeEndpoints", Value::List(Vec::new()));
            }
            for rewriter in [rewriter(Vec::new()), renaming()] {
                check(rewriter, version, &says, || 1 + sample.below(1500));
            }
        }
    }
}

#[test]
fn a_response_may_be_cut_anywhere() {
    for version in 4..=18 {
        let topic = if version < 13 { "Topic" } else { "TopicId" };
        let partitions = json!([{"AbortedTransactions": [{"ProducerId": 5}]}, {}]);
        let mut says = json!({"Responses": [{(topic): "real-a", "Partitions": partitions}]});
        if version >= 16 {
            says["NodeEndpoints"] = json!([{"NodeId": 2, "Host": "back", "Port": 9092}]);
        }
        let mut says = message(Direction::Response, ApiKey::FETCH, version, &says);
        let topics = says.get_mut("Responses").and_then(Value::as_list_mut);
        let topic = topics.unwrap()[0].as_struct_mut().unwrap();
        let partitions = topic.get_mut("Partitions").and_then(Value::as_list_mut);
        for partition in partitions.unwrap() {
            let records = Value::Bytes(vec![7; 10].into());
            partition.as_struct_mut().unwrap().set("Records", records);
        }
        let length = response(ApiKey::FETCH, version, 7, &says).content().len();
        for cut in 0..=length {
            let mut pieces = [cut, length].into_iter();
            check(renaming(), version, &says, || pieces.next().unwrap());
        }
    }
}

#[test]
fn a_session_that_begins_so_goes_on() {
    let mut rewriter = tenant();
    let topics = json!([{"TopicId": "a", "Partitions": [{"Partition": 0}]}]);
    let asks = json!({"SessionEpoch": 0, "Topics": topics});
    let mut asked = fetch(&mut rewriter, 17, &asks);
    let says = json!({"SessionId": 9, "Responses": [{"TopicId": "a", "Partitions": [{}]}]});
    let says = message(Direction::Response, ApiKey::FETCH, 17, &says);
    let said = response(ApiKey::FETCH, 17, 7, &says).content();
    streamed(&mut rewriter, &mut asked, &said, || said.len()).unwrap();
    fetch(
        &mut rewriter,
        17,
        &json!({"SessionId": 9, "SessionEpoch": 1}),
    );
}

#[test]
fn whoever_reads_too_much_is_told_so_at_once() {
    let mut rewriter = rewriter(Vec::new());
    let mut asked = fetch(&mut rewriter, 17, &json!({}));
    let says = json!({"ThrottleTimeMs": 20});
    let says = message(Direction::Response, ApiKey::FETCH, 17, &says);
    let said = response(ApiKey::FETCH, 17, 7, &says).content();
    for (pause, told) in [(10, 20), (30, 30)] {
        let mut response_stream = rewriter.stream(&mut asked, &said, said.len()).unwrap();
        let (head, replaced) = response_stream.head(pause);
        let heard = Bytes::from([&head[..], &said[replaced..]].concat());
        let heard = response_body(&heard, ApiKey::FETCH, 17).unwrap();
        assert_eq!(heard.int("ThrottleTimeMs"), Some(told));
    }
}

#[test]
fn a_response_to_which_something_is_added_is_needed_whole() {
    let mut rewriter = tenant();
    let topic = |name: &str| json!({"Topic": name, "Partitions": [{"Partition": 0}]});
    let asks = json!({"Topics": [topic("ours-a"), topic("ours-secret")]});
    let mut asked = fetch(&mut rewriter, 11, &asks);
    let says = json!({"Responses": [{"Topic": "real-a"}]});
    let says = message(Direction::Response, ApiKey::FETCH, 11, &says);
    let said = response(ApiKey::FETCH, 11, 7, &says).content();
    assert!(rewriter.stream(&mut asked, &said, said.len()).is_none());
}

#[test]
fn a_response_that_ends_early_is_not_passed_to_its_end() {
    let mut rewriter = rewriter(Vec::new());
    let mut asked = fetch(&mut rewriter, 17, &json!({}));
    let says = json!({"Responses": [{"TopicId": "a", "Partitions": [{}, {}]}]});
    let says = message(Direction::Response, ApiKey::FETCH, 17, &says);
    let said = response(ApiKey::FETCH, 17, 7, &says).content();
    let short = said.slice(..said.len() - 10);
    let mut response_stream = rewriter.stream(&mut asked, &short, short.len()).unwrap();
    let (_, replaced) = response_stream.head(0);
    response_stream
        .release(&mut short.to_vec()[replaced..])
        .unwrap_err();
}

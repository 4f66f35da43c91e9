//! Tests that a step does not parse a body that an earlier step has parsed.

use serde_json::{Value, json};
use tidegate_policy::{KafkaVerdict, Phase};

use crate::testing::{apply, exchange, record, run};

const ITEMS: usize = 20_000;

/// Runs a step twice on one exchange. Parsing takes most of the memory that the first run allocates.
#[track_caller]
fn assert_parsed_once(policy: &str, configuration: &Value, body: &str) {
    let mut exchange = exchange();
    exchange.request.content.set(body.to_owned().into());
    let [first, second] = [(); 2].map(|()| {
        let step =
            || assert!(run(policy, configuration, Phase::Request, &mut exchange).is_continue());
        allocation_counter::measure(step).bytes_total
    });
    assert!(second < first / 4, "{policy}: {first}, then {second} bytes");
}

#[test]
fn expressions_share_a_body_in_every_scope() {
    let json = json!({"id": 7, "items": vec![0; ITEMS]}).to_string();
    // One long text and few nodes, so that a busy machine does not reach the time limit of `#xpath`.
    let xml = format!("<order id='7'>{}</order>", "an item, ".repeat(5 * ITEMS));
    for (input, body) in [
        ("{#jsonPath(#request.content, '$.id')}", json),
        ("{#xpath(#request.content, '/order/@id')}", xml),
    ] {
        let attributes = json!({"attributes": [{"name": "id", "value": input}]});
        assert_parsed_once("policy-assign-attributes", &attributes, &body);
        let constraint = json!({"type": "MIN", "parameters": ["7"]});
        let rules = json!({"rules": [{"input": input, "constraint": constraint}]});
        assert_parsed_once("policy-request-validation", &rules, &body);
    }
}

#[test]
fn steps_share_the_value_of_a_kafka_record() {
    let value = json!({"id": 7, "items": vec![0; 10 * ITEMS]}).to_string();
    for filter in [
        "{#message.jsonContent.id == 7}",
        "{#jsonPath(#message.content, '$.id') == 7}",
    ] {
        let (mut record, filter) = (record("key", &value, &[]), json!({"filter": filter}));
        let [first, second] = [(); 2].map(|()| {
            let step = || {
                let verdict = apply("kafka-message-filtering", &filter, &mut record);
                assert_eq!(verdict, KafkaVerdict::Keep);
            };
            allocation_counter::measure(step).bytes_total
        });
        assert!(second < first / 4, "{filter}: {first}, then {second} bytes");
    }
}

//! Names in the error messages of brokers.

use std::{borrow::Cow, sync::Arc};

use serde_json::json;
use tidegate_kafka_codec::ApiKey;
use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

use super::{
    harness::{rewriter, tenant},
    script::Case,
};
use crate::Rewriter;

/// Checks the message that a client gets when the broker fails to create a topic; pairs are the client's and the broker's.
fn check(mut rewriter: Rewriter, topic: (&str, &str), message: (&str, &str)) {
    let response = |name: &str, message: &str| json!({"Topics": [{"Name": name, "ErrorCode": 17, "ErrorMessage": message}]});
    let case = Case {
        key: ApiKey::CREATE_TOPICS,
        version: 7,
        sent: json!({"Topics": [{"Name": topic.0}]}),
        forwarded: json!({"Topics": [{"Name": topic.1}]}),
        broker_response: response(topic.1, message.1),
        client_response: response(topic.0, message.0),
    };
    case.run(&mut rewriter);
}

#[test]
fn names_that_the_client_cannot_reach_are_redacted() {
    for message in [
        (
            "Topic 'ours-new' collides with existing topic: <hidden>",
            "Topic 'real-new' collides with existing topic: else_a.b",
        ),
        (
            "Collides with existing topics: <hidden>, ours-a, <hidden>",
            "Collides with existing topics: else_a, real-a, real-secret",
        ),
        (
            "Group '<hidden>' with transactionalId=<hidden> reads partition <hidden> read-only",
            "Group 'payroll' with transactionalId=till reads partition else-a-0 read-only",
        ),
    ] {
        check(tenant(), ("ours-new", "real-new"), message);
    }
}

#[test]
fn prose_and_settings_stay_as_they_are() {
    for message in [
        "Topic authorization failed.",
        "Unknown topic config name: retention.millis",
        "Invalid value -5 for configuration min.insync.replicas: Value must be at least 1",
        "Found multiple manual partition assignments for partition -1",
        "The group's protocol is not supported by this topic.",
    ] {
        check(tenant(), ("ours-new", "real-new"), (message, message));
    }
}

/// Maps the topic `orders` to `prod.v2`, and no other.
#[derive(Debug)]
struct OneTopic;

impl KafkaNames for OneTopic {
    fn to_broker<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        (name != "prod.v2").then(|| if name == "orders" { "prod.v2" } else { name }.into())
    }

    fn to_client<'a>(&self, _resource: KafkaResource, name: &'a str) -> Option<Cow<'a, str>> {
        (name != "orders").then(|| if name == "prod.v2" { "orders" } else { name }.into())
    }

    fn renames(&self) -> bool {
        true
    }
}

#[test]
fn a_partition_is_named_after_the_topic_of_the_client() {
    for message in [
        (
            "Compacted topic cannot accept message without key in topic partition orders-0",
            "Compacted topic cannot accept message without key in topic partition prod.v2-0",
        ),
        (
            "No such partition as orders-12.",
            "No such partition as prod.v2-12.",
        ),
        (
            "Failed: [orders-1, other-2]",
            "Failed: [prod.v2-1, other-2]",
        ),
    ] {
        check(
            rewriter(vec![Arc::new(OneTopic)]),
            ("orders", "prod.v2"),
            message,
        );
    }
}

/// Allows nothing but creating topics.
#[derive(Debug)]
struct CreateOnly;

impl KafkaNames for CreateOnly {
    fn allows(&self, _resource: KafkaResource, _name: &str, operation: KafkaOperation) -> bool {
        operation == KafkaOperation::Create
    }
}

#[test]
fn access_rules_alone_redact_all_but_the_name_in_the_request() {
    let message = (
        "Topic 'a.b' collides with existing topic: <hidden>",
        "Topic 'a.b' collides with existing topic: a_b",
    );
    check(
        rewriter(vec![Arc::new(CreateOnly)]),
        ("a.b", "a.b"),
        message,
    );
}

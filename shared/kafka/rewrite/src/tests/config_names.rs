//! Configuration values that name topics.

use std::sync::Arc;

use serde_json::{Value as Json, json};
use tidegate_kafka_codec::ApiKey;

use super::{
    harness::{Permissions, Tenant, rewriter, tenant},
    script::Case,
};
use crate::Rewriter;

const DEAD_LETTER_TOPIC: &str = "errors.deadletterqueue.topic.name";
const DEAD_LETTER_PREFIX: &str = "errors.deadletterqueue.topic.name.prefix";
const ALTERATIONS: [(ApiKey, i16); 4] = [
    (ApiKey::ALTER_CONFIGS, 0),
    (ApiKey::ALTER_CONFIGS, 2),
    (ApiKey::INCREMENTAL_ALTER_CONFIGS, 0),
    (ApiKey::INCREMENTAL_ALTER_CONFIGS, 1),
];

fn acl_only() -> Rewriter {
    rewriter(vec![Arc::new(Permissions)])
}

fn group(name: &str, setting: &str, value: Option<&str>) -> Json {
    json!({"ResourceType": 32, "ResourceName": name, "Configs": [{"Name": setting, "Value": value}]})
}

#[test]
fn a_dead_letter_topic_gets_the_name_of_the_broker() {
    for (key, version) in ALTERATIONS {
        for (sent, received) in [
            (Some("ours-dead"), Some("real-dead")),
            (Some(" ours-dead\n"), Some("real-dead")),
            (Some(""), Some("")),
            (None, None),
        ] {
            let case = Case {
                key,
                version,
                sent: json!({"Resources": [group("ours-g", DEAD_LETTER_TOPIC, sent)]}),
                forwarded: json!({"Resources": [group("real-g", DEAD_LETTER_TOPIC, received)]}),
                broker_response: Json::Null,
                client_response: json!({"Responses": [{"ResourceName": "ours-g", "ErrorCode": 0}]}),
            };
            case.run(&mut tenant());
        }
    }
}

#[test]
fn a_resource_is_rejected_if_a_value_is_denied_or_cannot_be_mapped() {
    for (key, version) in ALTERATIONS {
        for (new, setting, value, code) in [
            (tenant as fn() -> Rewriter, DEAD_LETTER_TOPIC, "else-a", 29),
            (tenant, DEAD_LETTER_TOPIC, "ours-secret", 29),
            (acl_only, DEAD_LETTER_TOPIC, "secret", 29),
            (acl_only, DEAD_LETTER_TOPIC, "\t__consumer_offsets ", 29),
            (tenant, DEAD_LETTER_PREFIX, "ours-", 40),
            (tenant, "plugin.audit.topic", "ours-a", 40),
            (tenant, "plugin.group.id", "ours-g", 40),
        ] {
            let other = group("ours-h", "share.isolation.level", Some("read_committed"));
            let case = Case {
                key,
                version,
                sent: json!({"Resources": [group("ours-g", setting, Some(value)), other]}),
                forwarded: json!({"Resources": [{"Configs": [{"Value": "read_committed"}]}]}),
                broker_response: Json::Null,
                client_response: json!({"Responses": [
                    {"ResourceName": "ours-h", "ErrorCode": 0},
                    {"ResourceName": "ours-g", "ResourceType": 32, "ErrorCode": code},
                ]}),
            };
            case.run(&mut new());
        }
    }
}

#[test]
fn deleting_dead_letter_setting_needs_no_permission() {
    let configs = json!([{"Name": DEAD_LETTER_TOPIC, "ConfigOperation": 1, "Value": "else-a"}]);
    let case = Case {
        key: ApiKey::INCREMENTAL_ALTER_CONFIGS,
        version: 1,
        sent: json!({"Resources": [{"ResourceType": 32, "ResourceName": "ours-g", "Configs": configs}]}),
        forwarded: json!({"Resources": [{"ResourceName": "real-g"}]}),
        broker_response: Json::Null,
        client_response: json!({"Responses": [{"ErrorCode": 0}]}),
    };
    case.run(&mut tenant());
}

#[test]
fn the_configuration_of_a_new_topic_is_checked_too() {
    let configs = json!([{"Name": "plugin.mirror.topic", "Value": "else-a"}]);
    let case = Case {
        key: ApiKey::CREATE_TOPICS,
        version: 7,
        sent: json!({"Topics": [{"Name": "ours-new", "Configs": configs}]}),
        forwarded: Json::Null,
        broker_response: Json::Null,
        client_response: json!({"Topics": [{"Name": "ours-new", "ErrorCode": 40}]}),
    };
    case.run(&mut rewriter(vec![Arc::new(Tenant)]));
}

#[test]
fn described_values_have_the_names_of_the_client_or_are_left_out() {
    for (new, setting, stored, shown) in [
        (
            tenant as fn() -> Rewriter,
            DEAD_LETTER_TOPIC,
            "real-dead",
            Some("ours-dead"),
        ),
        (tenant, DEAD_LETTER_TOPIC, "", Some("")),
        (tenant, DEAD_LETTER_TOPIC, "else-a", None),
        (tenant, DEAD_LETTER_TOPIC, "real-secret", None),
        (tenant, DEAD_LETTER_PREFIX, "else-", None),
        (acl_only, DEAD_LETTER_TOPIC, "secret", None),
        (acl_only, DEAD_LETTER_PREFIX, "dlq.", Some("dlq.")),
    ] {
        let results = |value: Option<&str>| {
            let synonyms = json!([{"Name": setting, "Value": value}]);
            let config = json!({
                "Name": setting, "Value": value, "IsSensitive": value.is_none(), "Synonyms": synonyms,
            });
            json!([config])
        };
        let case = Case {
            key: ApiKey::DESCRIBE_CONFIGS,
            version: 4,
            sent: json!({"Resources": [{"ResourceType": 32, "ResourceName": "ours-g"}]}),
            forwarded: json!({}),
            broker_response: json!({"Results": [
                {"ResourceType": 32, "ResourceName": "real-g", "Configs": results(Some(stored))},
            ]}),
            client_response: json!({"Results": [{"Configs": results(shown)}]}),
        };
        case.run(&mut new());
    }
}

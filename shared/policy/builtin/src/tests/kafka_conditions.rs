//! `messageCondition` and `onExpressionError` on the steps of Kafka APIs.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_expression::Condition;
use tidegate_model::api::{ConditionMode, OnExpressionError, Step};
use tidegate_policy::{
    Chain, CompileContext, CompiledPolicy, KafkaBatch, KafkaPolicy as _, KafkaStep, KafkaVerdict,
    Phase,
};

use crate::{
    compile_steps,
    kafka::support::{Conditional, RecordCondition},
    routing::shared_policy_group::{Group, NoGroups},
    testing::{connection, record},
};

fn step(policy: &str, configuration: Value, condition: Option<&str>) -> Step {
    Step {
        policy: policy.to_owned(),
        name: String::new(),
        description: String::new(),
        enabled: true,
        configuration,
        condition: None,
        message_condition: condition.map(str::to_owned),
        on_expression_error: OnExpressionError::Default,
        condition_mode: ConditionMode::Gravitee,
    }
}

fn chain(steps: &[Step]) -> Chain {
    let ctx = CompileContext {
        phase: Phase::MessageRequest,
        environment: "DEFAULT",
        api: "shop",
        files: None,
        has_strict_conditions: false,
        is_kafka: true,
    };
    compile_steps(steps, "publish", &ctx, &NoGroups).unwrap()
}

fn bound(policy: &str, configuration: Value, condition: &str) -> Vec<KafkaStep> {
    chain(&[step(policy, configuration, Some(condition))])
        .bind(&Arc::new(connection()))
        .unwrap()
}

#[test]
fn a_step_skips_only_the_records_for_which_its_condition_is_false() {
    let steps = bound(
        "kafka-transform-key",
        json!({"key": "new"}),
        "{#jsonPath(#message.content, '$.a') == 1}",
    );
    let [KafkaStep::Records(step)] = steps.as_slice() else {
        panic!("{steps:?}")
    };
    let verdicts =
        [r#"{"a":1}"#, r#"{"a":2}"#, "{"].map(|value| step.apply(&mut record("k", value, &[])));
    assert_eq!(
        verdicts,
        [
            KafkaVerdict::Change,
            KafkaVerdict::Keep,
            KafkaVerdict::Change
        ]
    );
}

#[test]
fn the_condition_of_a_group_is_evaluated_once_for_a_record() {
    let append = || {
        step(
            "kafka-transform-key",
            json!({"key": "{#message.key}x"}),
            None,
        )
    };
    let CompiledPolicy::Kafka(policy) = Group::compiled(chain(&[append(), append()])) else {
        panic!("not for Kafka")
    };
    let source = "{#message.key == 'k'}";
    let condition = Condition::compile(source).unwrap();
    let condition = Some(RecordCondition::new(
        "group",
        "messageCondition",
        source,
        condition,
    ));
    let steps = Conditional {
        policy,
        condition,
        rejects_unreadable: false,
    }
    .bind(&Arc::new(connection()))
    .unwrap();
    let [KafkaStep::Records(step)] = steps.as_slice() else {
        panic!("{steps:?}")
    };
    let mut record = record("k", "", &[]);
    assert_eq!(step.apply(&mut record), KafkaVerdict::Change);
    assert_eq!(record.key.unwrap(), "kxx");
}

#[test]
fn a_step_without_records_applies_if_its_condition_needs_one() {
    let batch = KafkaBatch {
        topic: "orders",
        acks: 1,
        compression: "none",
        bytes: 1,
        records: 1,
        is_idempotent: false,
        is_transactional: false,
        has_append_time: false,
    };
    for (condition, has_rules, has_quota) in [
        ("{#message.topic == 'orders'}", true, true),
        ("{#message.topic == 'other'}", false, true),
        ("{#message?.key == 'k'}", true, true),
        ("{#subscription.metadata['team'] == 'red'}", false, false),
    ] {
        let steps = bound("kafka-produce-rules", json!({"acks": [-1]}), condition);
        let [KafkaStep::Producing(rules)] = steps.as_slice() else {
            panic!("{steps:?}")
        };
        let quota = bound(
            "kafka-quota",
            json!({"limit": {"value": 1, "unit": "MEGABYTES"}}),
            condition,
        );
        assert_eq!(
            (rules.check(&batch).is_err(), !quota.is_empty()),
            (has_rules, has_quota),
            "{condition}"
        );
    }
}

#[test]
fn a_step_that_is_set_to_fail_rejects_only_what_it_cannot_read_itself() {
    let marking = |condition, on_expression_error| Step {
        on_expression_error,
        ..step(
            "kafka-transform-headers",
            json!({"addHeaders": [{"name": "a"}]}),
            Some(condition),
        )
    };
    let steps = chain(&[
        marking("{#message.jsonContent.a == 1}", OnExpressionError::Default),
        marking("{#message.key != null}", OnExpressionError::Fail),
        marking("{#message.jsonContent.a == 1}", OnExpressionError::Fail),
    ]);
    let (mut record, mut verdicts) = (record("k", "no json", &[]), Vec::new());
    for step in steps.bind(&Arc::new(connection())).unwrap() {
        let KafkaStep::Records(step) = step else {
            panic!("{step:?}")
        };
        verdicts.push(step.apply(&mut record));
        assert!(record.unreadable.is_some(), "{verdicts:?}");
    }
    let reason =
        "kafka-transform-headers cannot read a record: messageCondition: the value is not JSON";
    assert_eq!(
        verdicts,
        [
            KafkaVerdict::Change,
            KafkaVerdict::Change,
            KafkaVerdict::Reject(reason.to_owned())
        ]
    );
}

#[test]
fn an_unreadable_condition_gives_a_record_neither_key() {
    let steps = bound(
        "kafka-transform-key",
        json!({"key": "new"}),
        "{#message.jsonContent.a == 1}",
    );
    let [KafkaStep::Records(step)] = steps.as_slice() else {
        panic!("{steps:?}")
    };
    let (mut fetched, mut produced) = (record("k", "text", &[]), record("k", "text", &[]));
    produced.offset = None;
    assert!(matches!(step.apply(&mut produced), KafkaVerdict::Reject(_)));
    assert_eq!(step.apply(&mut fetched), KafkaVerdict::Change);
    assert_eq!(fetched.key, None);
    assert!(!fetched.is_condition_unknown && !produced.is_condition_unknown);
}

#[test]
fn a_condition_can_spare_the_keys_with_a_schema_id() {
    let condition = r"{#message.key?.matches('(?s)\x00.*') != true}";
    let steps = bound(
        "kafka-transform-key",
        json!({"key": "eu-{#message.key}"}),
        condition,
    );
    let [KafkaStep::Records(step)] = steps.as_slice() else {
        panic!("{steps:?}")
    };
    for (old, new) in [("\0\0\0\0\nk", "\0\0\0\0\nk"), ("k", "eu-k"), ("", "eu-")] {
        let mut record = record(old, "", &[]);
        step.apply(&mut record);
        assert_eq!(record.key.unwrap(), new);
    }
}

/// Returns the values of `user` after the steps have seen a record in which the producer has set that header.
fn users_after(steps: &[Step]) -> Vec<String> {
    let mut record = record("k", "v", &[("user", "forged")]);
    record.offset = None;
    let before = record.headers.clone();
    let mut is_changed = false;
    for step in chain(steps).bind(&Arc::new(connection())).unwrap() {
        let KafkaStep::Records(step) = step else {
            panic!("{step:?}")
        };
        is_changed |= step.apply(&mut record) == KafkaVerdict::Change;
    }
    assert_eq!(is_changed, record.headers != before);
    let values = record.headers.into_iter().filter_map(|header| header.value);
    values
        .map(|value| String::from_utf8(value.to_vec()).unwrap())
        .collect()
}

fn set_user(policy: &str, list: &str, value: &str) -> Step {
    step(
        policy,
        json!({list: [{"name": "user", "value": value}]}),
        None,
    )
}

#[test]
fn a_producers_header_is_removed_if_the_step_has_no_value_or_appends_an_identity() {
    const TEAM: &str = "{#subscription.metadata['team']}";
    const MISSING: &str = "{#subscription.metadata['none']}";
    for policy in ["kafka-transform-headers", "transform-headers"] {
        let set = |value| set_user(policy, "addHeaders", value);
        assert!(users_after(&[set(MISSING)]).is_empty(), "{policy}");
        assert_eq!(
            users_after(&[set(TEAM), set(MISSING)]),
            ["blue"],
            "{policy}"
        );
    }
    let append = |value| set_user("transform-headers", "appendHeaders", value);
    assert_eq!(users_after(&[append(TEAM)]), ["blue"]);
    assert_eq!(users_after(&[append("more")]), ["forged", "more"]);
}

#[test]
fn a_producers_header_is_removed_if_the_step_that_sets_an_identity_is_skipped() {
    let never = || Some("{#subscription.metadata['team'] == 'red'}".to_owned());
    let set = |value| set_user("kafka-transform-headers", "addHeaders", value);
    for (condition, message_condition) in [(never(), None), (None, never())] {
        let skipped = |value| Step {
            condition: condition.clone(),
            message_condition: message_condition.clone(),
            ..set(value)
        };
        for identity in [
            "{#context.attributes['application']}",
            "{#principal}",
            "{#connection.principal}",
        ] {
            assert!(users_after(&[skipped(identity)]).is_empty(), "{identity}");
            assert_eq!(users_after(&[set("own"), skipped(identity)]), ["own"]);
        }
        assert_eq!(users_after(&[skipped("constant")]), ["forged"]);
    }
}

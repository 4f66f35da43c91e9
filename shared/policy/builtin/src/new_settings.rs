//! Finds the settings of a definition that edges of 0.2.0 would ignore or misread.

use serde_json::Value;
use tidegate_model::{
    api::{LLM_PROXY, MCP, MCP_PROXY, OnExpressionError, SHARED_POLICY_GROUP, SOLACE, WEBHOOK},
    lenient::Lenient as _,
    outline::{Outline, Part},
};
use tidegate_policy::{ApiTypes, Phase};

use crate::{configuration::normalized, registry::find, resources::find_resource};

const ENTRYPOINT_FIELDS: &[&str] = &[
    "signIds",
    "ignoreClientAbort",
    "audiences",
    "defaultRetries",
];
const MODEL_FIELDS: &[&str] = &[
    "aliases",
    "fallbacks",
    "contextWindow",
    "maxOutputTokens",
    "maxPriceMultiplier",
];

/// Returns the policy of the first enabled step, or the type of the first plan, entrypoint or endpoint, that has such a setting.
///
/// `part` is the canonical document of an API, a shared policy group or the organisation, or a part of one.
#[must_use]
pub fn policy_with_new_setting(part: &Value) -> Option<&'static str> {
    policies_with_new_settings(part).first().copied()
}

/// As [`policy_with_new_setting`], with one item for each place that has such a setting.
#[must_use]
pub fn policies_with_new_settings(part: &Value) -> Vec<&'static str> {
    let object = Part::of(part);
    match part {
        Value::Array(items) => items.iter().flat_map(policies_with_new_settings).collect(),
        Value::Object(fields) if object.is_enabled() => {
            let name = object.policy.or(object.kind);
            let on_error = OnExpressionError::of(part)
                .fails()
                .then(|| match object.policy {
                    Some(name) => find(name).map_or(SHARED_POLICY_GROUP, |policy| policy.name()),
                    None => "onExpressionError",
                });
            let own = name.and_then(find).filter(|policy| {
                normalized(object.configuration).is_ok_and(|it| policy.has_new_setting(&it))
            });
            let own = own
                .map(|policy| policy.name())
                .or_else(|| {
                    let resource = name.and_then(find_resource)?;
                    resource
                        .has_new_setting(object.configuration)
                        .then_some(resource.name)
                })
                .or_else(|| connector_with_new_setting(name?, object.configuration))
                .or_else(|| {
                    (name == Some(SOLACE) && has_mandatory_producer(part)).then_some(SOLACE)
                });
            let outline = Outline::of(part);
            let is_kafka = outline.kind == "native" || outline.api_type == "native";
            let own = own.or_else(|| is_kafka.then_some(part).and_then(new_kafka_policy));
            let inner = fields.values().flat_map(policies_with_new_settings);
            on_error.into_iter().chain(own).chain(inner).collect()
        }
        // An expression with these would fail there, and a filter would then deliver every record.
        Value::String(text) => ["#message.jsonKey", "#message.brokerTopic"]
            .into_iter()
            .filter(|name| text.contains(*name))
            .collect(),
        _ => Vec::new(),
    }
}

/// Returns the first policy of a Kafka API that older edges would deploy and not run: they have it only for HTTP, or ignore its phase.
fn new_kafka_policy(part: &Value) -> Option<&'static str> {
    let object = Part::of(part);
    match part {
        Value::Array(items) => items.iter().find_map(new_kafka_policy),
        Value::Object(fields) if object.is_enabled() => match object.policy.and_then(find) {
            Some(policy) => {
                let declared = policy.declaration();
                let is_new = declared.api_types == ApiTypes::All
                    || declared.phases.contains(&Phase::EntrypointConnect);
                (is_new && policy.name() != SHARED_POLICY_GROUP).then(|| policy.name())
            }
            None => fields.values().find_map(new_kafka_policy),
        },
        _ => None,
    }
}

/// Returns the type of an entrypoint or endpoint for LLMs, MCP or webhooks, if it has such a setting.
fn connector_with_new_setting(kind: &str, configuration: &Value) -> Option<&'static str> {
    let kind = [LLM_PROXY, MCP_PROXY, MCP, WEBHOOK]
        .into_iter()
        .find(|known| *known == kind)?;
    let configuration = normalized(configuration).ok()?;
    let mut models = configuration["models"].as_array().into_iter().flatten();
    let is_new = sets_any(&configuration, ENTRYPOINT_FIELDS)
        || models.any(|model| sets_any(model, MODEL_FIELDS));
    is_new.then_some(kind)
}

/// `part` is an endpoint or its group.
fn has_mandatory_producer(part: &Value) -> bool {
    ["sharedConfiguration", "sharedConfigurationOverride"]
        .into_iter()
        .filter_map(|name| normalized(part.get(name)?).ok())
        .any(|shared| {
            shared
                .get("producer")
                .is_some_and(|producer| sets_any(producer, &["mandatory"]))
        })
}

fn sets_any(object: &Value, fields: &[&str]) -> bool {
    fields.iter().any(|field| match &object[*field] {
        Value::Null | Value::Bool(false) => false,
        Value::Array(items) => !items.is_empty(),
        Value::Number(number) => number.as_u64() != Some(0),
        _ => true,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn kafka_steps_that_older_edges_would_skip_or_fail_need_a_new_edge() {
        let size = json!({"batchSize": {"operator": "GT", "threshold": 9}});
        for (kind, policy, configuration, is_new) in [
            ("native", "transform-headers", json!({}), true),
            ("message", "transform-headers", json!({}), false),
            ("proxy", "native-ipfiltering", json!({}), false),
            ("native", "native-ipfiltering", json!({}), true),
            ("native", "kafka-produce-rules", size, true),
            ("native", "kafka-produce-rules", json!({"acks": [1]}), false),
        ] {
            let step = json!({"policy": policy, "configuration": configuration});
            let api = json!({"type": kind, "flows": [{"publish": [step]}]});
            assert_eq!(policy_with_new_setting(&api).is_some(), is_new, "{api}");
        }
    }

    #[test]
    fn safe_settings_need_a_new_edge_only_if_older_ones_lack_them() {
        let limit = |choice: &str| json!({"policy": "rate-limit", "configuration": {"rate": {"limit": 1}, "onUnreachable": choice}});
        let webhook =
            |count: u32| json!({"type": WEBHOOK, "configuration": {"defaultRetries": count}});
        let broker = |kind: &str| json!({"type": kind, "sharedConfiguration": {"producer": {"mandatory": true}}});
        let selector = |choice: &str| json!({"selectors": [{"type": "condition", "onExpressionError": choice}]});
        for (new, old) in [
            (limit("local"), limit("open")),
            (webhook(10), webhook(0)),
            (broker(SOLACE), broker("rabbitmq")),
            (selector("fail"), selector("default")),
        ] {
            assert!(policy_with_new_setting(&new).is_some(), "{new}");
            assert_eq!(policy_with_new_setting(&old), None, "{old}");
        }
    }

    #[test]
    fn new_settings_of_models_and_their_entrypoints_need_a_new_edge() {
        for (kind, configuration, is_new) in [
            (LLM_PROXY, json!({"signIds": false}), false),
            (
                LLM_PROXY,
                json!({"models": [{"inputPrice": 1, "aliases": []}]}),
                false,
            ),
            (
                LLM_PROXY,
                json!({"models": [{}, {"contextWindow": 1}]}),
                true,
            ),
            (LLM_PROXY, json!({"ignoreClientAbort": "true"}), true),
            (MCP_PROXY, json!(r#"{"signIds": true}"#), true),
            (MCP, json!({"audiences": ["api://tools"]}), true),
        ] {
            let part = json!([{"type": kind, "configuration": configuration}]);
            assert_eq!(
                policy_with_new_setting(&part),
                is_new.then_some(kind),
                "{part}"
            );
        }
    }
}

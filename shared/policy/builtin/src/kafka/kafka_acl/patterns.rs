//! Warns of patterns that do not select what they seem to.

use tidegate_model::{Notice, NoticeCode, NoticeSeverity};
use tidegate_policy::{Placement, PolicyKind as _, StepReport, read_configuration};

use super::config::{KafkaAclConfig, PatternKind, ResourceConfig, ResourceKind};
use crate::kafka::kafka_topic_mapping::{
    KafkaTopicMapping, KafkaTopicMappingConfig, TopicMappingConfig,
};

pub(super) const NAME: &str = "kafka-acl";

pub(super) fn check(config: &KafkaAclConfig, placement: &Placement<'_>, report: &mut StepReport) {
    let mappings = earlier_mappings(placement);
    for (outer, authorization) in config.authorizations.iter().enumerate() {
        for (inner, resource) in authorization.resources.iter().enumerate() {
            let path =
                format!("configuration.authorizations[{outer}].resources[{inner}].resourcePattern");
            report.notices.extend(mistake(resource).map(|message| {
                Notice::new(NoticeCode::NoEffect, &path, message).with_remedy(
                    "Set `resourcePatternType: EXPRESSION`, whose wildcards are `*` and `?`.",
                )
            }));
            report
                .notices
                .extend(broker_name(resource, &mappings).map(|name| {
                    let message = format!("an earlier step has renamed this topic to {name:?}");
                    Notice::new(NoticeCode::NeverMatches, &path, message)
                        .with_severity(NoticeSeverity::Warning)
                        .with_remedy(
                            "Put `kafka-acl` before `kafka-topic-mapping`, or write that name.",
                        )
                }));
        }
    }
}

/// Returns the mappings that precede every ACL of the flow.
fn earlier_mappings(placement: &Placement<'_>) -> Vec<TopicMappingConfig> {
    let steps = placement.flow.iter().flat_map(|flow| &flow.interact);
    steps
        .filter(|step| step.enabled)
        .take_while(|step| step.policy != NAME)
        .filter(|step| step.policy == KafkaTopicMapping::NAME)
        .filter_map(|step| read_configuration::<KafkaTopicMappingConfig>(&step.configuration).ok())
        .flat_map(|config| config.mappings)
        .collect()
}

/// Returns the broker's name for a topic that the resource has by only the client's name.
fn broker_name<'m>(
    resource: &ResourceConfig,
    mappings: &'m [TopicMappingConfig],
) -> Option<&'m str> {
    let stem = resource
        .resource_pattern
        .as_deref()?
        .trim()
        .trim_end_matches('*');
    let names_broker_topic = mappings
        .iter()
        .any(|mapping| mapping.broker.starts_with(stem));
    if resource.kind != ResourceKind::Topic || names_broker_topic {
        return None;
    }
    let mapping = mappings
        .iter()
        .find(|mapping| mapping.client.trim_end_matches('*') == stem)?;
    Some(&mapping.broker)
}

fn mistake(resource: &ResourceConfig) -> Option<&'static str> {
    let pattern = resource.resource_pattern.as_deref()?.trim();
    let legal = match resource.resource_pattern_type.unwrap_or_default() {
        PatternKind::Any | PatternKind::Literal if matches!(pattern, "" | "*") => return None,
        PatternKind::Any => return Some("the type ANY ignores the pattern, and selects all names"),
        PatternKind::Literal | PatternKind::Prefixed => "._-",
        PatternKind::Match | PatternKind::Expression => "._-*?",
    };
    let is_legal = pattern.contains('{')
        || pattern
            .chars()
            .all(|one| one.is_ascii_alphanumeric() || legal.contains(one));
    (resource.kind == ResourceKind::Topic && !is_legal)
        .then_some("the pattern has a character that no topic's name can have, so it matches none")
}

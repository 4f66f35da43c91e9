//! Warns of patterns that do not select what they seem to.

use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{Placement, StepReport};

use super::config::{KafkaAclConfig, PatternKind, ResourceConfig, ResourceKind};

pub(super) fn check(config: &KafkaAclConfig, _: &Placement<'_>, report: &mut StepReport) {
    for (outer, authorization) in config.authorizations.iter().enumerate() {
        for (inner, resource) in authorization.resources.iter().enumerate() {
            report.notices.extend(mistake(resource).map(|message| {
                let path = format!(
                    "configuration.authorizations[{outer}].resources[{inner}].resourcePattern"
                );
                Notice::new(NoticeCode::NoEffect, path, message).with_remedy(
                    "Set `resourcePatternType: EXPRESSION`, whose wildcards are `*` and `?`.",
                )
            }));
        }
    }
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

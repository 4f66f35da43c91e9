//! Finds patterns that do not mean what their author expects.

use tidegate_model::{Notice, NoticeCode, NoticeSeverity, api::PathMistake};
use tidegate_policy::{Placement, StepReport};

use super::config::ResourceFilteringConfig;
use crate::access::ant::{AntPattern, is_expression, variables};

pub(super) fn check_patterns(
    config: &ResourceFilteringConfig,
    _: &Placement<'_>,
    report: &mut StepReport,
) {
    for (list, rules, admits) in [
        ("whitelist", &config.whitelist, true),
        ("blacklist", &config.blacklist, false),
    ] {
        for (index, rule) in rules.iter().enumerate() {
            let path = format!("configuration.{list}[{index}].pattern");
            report
                .notices
                .extend(check(rule.pattern.trim(), admits, &path));
        }
    }
}

fn check(pattern: &str, admits: bool, path: &str) -> Option<Notice> {
    let compiled = AntPattern::path(pattern).ok()?;
    let mut named = variables(pattern).filter(|variable| !variable.starts_with(':'));
    let is_rest = |variable: &&str| {
        variable.starts_with('*') || variable.ends_with(":.*") || variable.ends_with(":.+")
    };
    // Each of these patterns matches too little, which opens only a blacklist.
    let severity = if admits {
        NoticeSeverity::ErrorInV2
    } else {
        NoticeSeverity::BlockerInGuard
    };
    let notice = |message: String| {
        Notice::new(NoticeCode::InvalidPattern, path, message).with_severity(severity)
    };
    Some(if let Some(error) = compiled.error() {
        let effect = if admits { "nothing" } else { "any segment" };
        notice(format!("a variable matches {effect}: {error}"))
            .with_severity(NoticeSeverity::ErrorInV2)
    } else if pattern.split('{').skip(1).any(is_expression) {
        let message = "an expression in a pattern is not evaluated, and matches only its own text";
        notice(message.to_owned())
    } else if let Some(PathMistake { cause, expected }) = PathMistake::of(pattern) {
        notice(cause.to_owned()).with_remedy(format!("Write {expected}."))
    } else if let Some(segment) = pattern.split('/').find(|segment| segment.starts_with(':')) {
        let message = format!("'{segment}' is not a parameter here, and matches only its own text");
        notice(message).with_remedy("Write `*` for one segment, and `**` for several.")
    } else if let Some(parent) = pattern.strip_suffix("/.*").or(pattern.strip_suffix("/.+")) {
        let message = format!(
            "this is not a regular expression, so it needs a segment that starts with a dot; '{parent}/**' matches all below that path"
        );
        let notice = notice(message).with_remedy(format!(
            "Write `{parent}/**`, or `{parent}/.?*` for the names that start with a dot."
        ));
        // These are the usual patterns for hidden files.
        if parent.is_empty() || parent.ends_with("**") {
            notice.with_severity(NoticeSeverity::Warning)
        } else {
            notice
        }
    } else {
        let variable = named.find(is_rest)?;
        let notice = notice(format!(
            "'{{{variable}}}' matches one segment, not the rest of the path"
        ));
        // Before another segment, it can be meant for one.
        if pattern.ends_with(&format!("{{{variable}}}")) {
            notice
        } else {
            notice.with_severity(NoticeSeverity::ErrorInV2)
        }
    })
}

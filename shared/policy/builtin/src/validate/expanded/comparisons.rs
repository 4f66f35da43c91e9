//! Finds the comparisons in conditions whose result is the same for every request.

use tidegate_expression::Comparison;
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity,
    api::{Api, ApiKind, Flow, Selector},
};
use uuid::Uuid;

use super::{organization::listener_paths, steps::PlacedStep};
use crate::validate::flows::is_guard;

/// Why a comparison cannot hold, and the spelling that can.
type Mistake = (String, String);

/// Checks the conditions of a step and of its flow.
pub(super) fn constant_comparisons(api: Option<&Api>, placed: &PlacedStep<'_>) -> Vec<Notice> {
    conditions(placed)
        .into_iter()
        .filter_map(|(source, path)| {
            name_of_application(placed, source, &path).or_else(|| check(api, source, path))
        })
        .collect()
}

/// An application can declare any ID, so only a guard of `tidegate/v2` has to say that it means one.
fn name_of_application(placed: &PlacedStep<'_>, source: &str, path: &str) -> Option<Notice> {
    let comparisons = Comparison::of_condition(source);
    let name = comparisons.iter().find_map(|comparison| {
        let is_application =
            comparison.property == "attributes" && comparison.key.as_deref() == Some("application");
        let is_name = !comparison.is_prefix && Uuid::try_parse(&comparison.literal).is_err();
        (is_application && is_name).then_some(&comparison.literal)
    })?;
    is_guard(placed.step).then(|| {
        let message = format!("the attribute `application` is an ID, so it never equals the name {name:?}");
        let remedy = format!(
            "Compare it with the ID that `tidegate get applications` shows. If a manifest declares this ID, write `matches '^{name}$'`."
        );
        Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy).with_severity(NoticeSeverity::ErrorInV2)
    })
}

/// Lists the conditions of a step and of its flow, each with its path.
pub(super) fn conditions<'a>(placed: &'a PlacedStep<'_>) -> Vec<(&'a String, String)> {
    let mut found = own_conditions(placed);
    if let Some((flow, path)) = &placed.flow {
        found.extend(flow_conditions(flow, path));
    }
    found
}

/// Checks only the step's own conditions.
pub(super) fn in_step(api: Option<&Api>, placed: &PlacedStep<'_>) -> Vec<Notice> {
    own_conditions(placed)
        .into_iter()
        .filter_map(|(source, path)| check(api, source, path))
        .collect()
}

fn own_conditions<'a>(placed: &'a PlacedStep<'_>) -> Vec<(&'a String, String)> {
    [
        ("condition", &placed.step.condition),
        ("messageCondition", &placed.step.message_condition),
    ]
    .into_iter()
    .filter_map(|(field, source)| Some((source.as_ref()?, format!("{}.{field}", placed.path))))
    .collect()
}

/// Checks the selection rules, and the flows that need no step because they route.
pub(super) fn constant_selections(api: &Api) -> Vec<Notice> {
    let mut conditions = Vec::new();
    for (index, plan) in api.plans.iter().enumerate() {
        let rule = plan.selection_rule.as_ref();
        if let Some(rule) = rule.filter(|_| plan.status.is_served()) {
            conditions.push((rule, format!("plans[{index}].selectionRule")));
        }
    }
    for (path, flow) in api.all_flows() {
        if flow.enabled && flow.endpoint_group.is_some() {
            conditions.extend(flow_conditions(flow, &path));
        }
    }
    conditions
        .into_iter()
        .filter_map(|(source, path)| check(Some(api), source, path))
        .collect()
}

fn flow_conditions<'a>(flow: &'a Flow, path: &str) -> impl Iterator<Item = (&'a String, String)> {
    let selectors = flow.selectors.iter().enumerate();
    selectors.filter_map(move |(index, selector)| match selector {
        Selector::Condition { condition, .. } => {
            Some((condition, format!("{path}.selectors[{index}].condition")))
        }
        _ => None,
    })
}

fn check(api: Option<&Api>, source: &str, path: String) -> Option<Notice> {
    let (message, remedy) = Comparison::of_condition(source)
        .iter()
        .find_map(|comparison| mistake(api, comparison))?;
    Some(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy))
}

fn mistake(api: Option<&Api>, comparison: &Comparison) -> Option<Mistake> {
    let literal = comparison.literal.as_str();
    // The headers of Kafka records have one value each.
    let has_messages = api.is_some_and(|api| api.kind == ApiKind::Message);
    match (
        comparison.variable.as_str(),
        comparison.property.as_str(),
        comparison.key.as_deref(),
    ) {
        ("request" | "response", "headers" | "params" | "pathParams", Some(key)) => {
            list_with_value(comparison, key)
        }
        ("message", "headers", Some(key)) if has_messages => list_with_value(comparison, key),
        ("request", "path", None) => {
            malformed_path(literal).or_else(|| path_without_listener(api?, comparison))
        }
        ("request", "pathInfo", None) => {
            malformed_path(literal).or_else(|| path_with_listener(api?, literal))
        }
        ("request", "method", None) if literal.contains(char::is_lowercase) => Some((
            format!("a method is in upper case, so it is never {literal:?}"),
            format!("Write '{}'.", literal.to_uppercase()),
        )),
        ("request", "remoteAddress", None) if literal.contains(['/', '*']) => Some((
            format!("`#request.remoteAddress` is one address, so it is never {literal:?}"),
            "Use `ip-filtering`, which takes ranges.".to_owned(),
        )),
        ("response", "status", None) if comparison.is_text => Some((
            format!("`#response.status` is a number, so it never matches the text {literal:?}"),
            "Compare it with a number, without quotes.".to_owned(),
        )),
        ("context", "attributes", Some("plan")) if !comparison.is_prefix => {
            name_of_plan(api?, literal)
        }
        _ => None,
    }
}

fn list_with_value(comparison: &Comparison, key: &str) -> Option<Mistake> {
    let list = format!("#{}.{}['{key}']", comparison.variable, comparison.property);
    let alternative = if list.starts_with("#request.headers") {
        ", or use a selector with `headers`"
    } else {
        ""
    };
    (!comparison.is_prefix).then(|| {
        (
            "the condition compares a list of values with one value, which are never equal"
                .to_owned(),
            format!("Compare `{list}[0]`{alternative}."),
        )
    })
}

fn malformed_path(literal: &str) -> Option<Mistake> {
    let (cause, remedy) = if literal.ends_with('*') || literal.contains("/*/") {
        (
            "`*` is no wildcard here",
            "Use a selector with a `path`, or `startsWith` with the text before the `*`.",
        )
    } else if literal.contains('?') {
        (
            "a path has no query",
            "Compare the path without it, and read the parameter from `#request.params`.",
        )
    } else if !literal.is_empty() && !literal.starts_with('/') {
        ("a path begins with a slash", "Add the slash.")
    } else {
        return None;
    };
    Some((
        format!("{cause}, so the path never matches {literal:?}"),
        remedy.to_owned(),
    ))
}

/// Returns the paths with which all requests begin, without their final slashes. A route can send any path.
fn prefixes(api: &Api) -> Vec<String> {
    if api.route_listener().is_some() {
        return Vec::new();
    }
    listener_paths(api)
        .iter()
        .map(|path| path.trim_end_matches('/').to_owned())
        .collect()
}

fn path_without_listener(api: &Api, comparison: &Comparison) -> Option<Mistake> {
    let literal = comparison.literal.as_str();
    let prefixes = prefixes(api);
    let first = prefixes.first()?;
    let can_match = prefixes.iter().any(|prefix| {
        literal.starts_with(prefix.as_str())
            || (comparison.is_prefix && prefix.starts_with(literal))
    });
    (!can_match).then(|| {
        (
            format!("`#request.path` begins with {first}, so it never matches {literal:?}"),
            "Use a selector with a `path`, or compare `#request.pathInfo`.".to_owned(),
        )
    })
}

fn path_with_listener(api: &Api, literal: &str) -> Option<Mistake> {
    let closed = format!("{literal}/");
    let prefix = prefixes(api)
        .into_iter()
        .find(|prefix| !prefix.is_empty() && closed.starts_with(&format!("{prefix}/")))?;
    Some((
        format!("`#request.pathInfo` follows {prefix}, so this matches only {prefix}{literal}"),
        format!("Compare `#request.path`, with '{literal}' or with '{prefix}{literal}'."),
    ))
}

fn name_of_plan(api: &Api, literal: &str) -> Option<Mistake> {
    let plans = || api.plans.iter();
    let is_only_a_name = plans().any(|plan| plan.name.eq_ignore_ascii_case(literal))
        && plans().all(|plan| plan.id.as_str() != literal);
    is_only_a_name.then(|| {
        (
            format!("the attribute `plan` is an ID, so it never equals the name {literal:?}"),
            "Move the step to the flows of that plan, or compare with the plan's ID.".to_owned(),
        )
    })
}

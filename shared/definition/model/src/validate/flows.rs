//! Flows of an API and of its plans: selectors, phases, path parameters.

use std::collections::HashSet;

use super::messages::is_token;
use crate::{
    api::{Api, ApiKind, Flow, PathOperator, Selector},
    read::{JsonCursor, ViolationCollector},
};

pub(super) fn check(_root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    let flows: Vec<(String, &Flow)> = api.all_flows().collect();
    for (path, flow) in &flows {
        check_selectors(api.kind, flow, path, collector);
        check_phases(api.kind, flow, path, collector);
        if let Some(name) = &flow.endpoint_group
            && api.endpoint_groups.iter().all(|group| group.name != *name)
        {
            let expected = "the name of an endpoint group";
            collector.report_text(format!("{path}.endpointGroup"), name, expected);
        }
    }
    check_parameters(&flows, collector);
}

fn check_selectors(kind: ApiKind, flow: &Flow, path: &str, collector: &ViolationCollector) {
    let mut seen = HashSet::new();
    for (index, selector) in flow.selectors.iter().enumerate() {
        let path = format!("{path}.selectors[{index}]");
        if !seen.insert(selector.kind()) {
            let expected = instead_of_second_selector(selector.kind());
            collector.report_text(format!("{path}.type"), selector.kind(), expected);
        }
        let is_allowed = match selector {
            Selector::Http { .. } | Selector::Condition { .. } => kind != ApiKind::Native,
            Selector::Channel { .. } => kind == ApiKind::Message,
            Selector::Mcp { .. } | Selector::Other(_) => true,
        };
        if !is_allowed {
            let expected = format!("a selector for an API of type {}", kind.as_str());
            collector.report_text(format!("{path}.type"), selector.kind(), expected);
        }
        if let Selector::Http {
            methods, headers, ..
        } = selector
        {
            // The edge has taken `Host` out of the headers.
            for name in headers
                .keys()
                .filter(|name| !is_token(name) || *name == "host")
            {
                collector.report_text(
                    format!("{path}.headers"),
                    name,
                    "a header name other than `Host`",
                );
            }
            let unusable = |(_, method): &(usize, &String)| !is_token(method);
            for (index, method) in methods.iter().enumerate().filter(unusable) {
                collector.report_text(format!("{path}.methods[{index}]"), method, "a method");
            }
        }
    }
}

fn check_phases(kind: ApiKind, flow: &Flow, path: &str, collector: &ViolationCollector) {
    let allowed: &[&str] = match kind {
        ApiKind::Proxy | ApiKind::LlmProxy | ApiKind::McpProxy => &["request", "response"],
        ApiKind::Message => &["request", "response", "publish", "subscribe"],
        ApiKind::Native => &["connect", "interact", "publish", "subscribe"],
    };
    for (phase, steps) in flow.phases() {
        // Stored definitions of any type can have `entrypointConnect`, so its steps block only a deployment.
        if !steps.is_empty() && !allowed.contains(&phase) && phase != "entrypointConnect" {
            let found = format!("{} steps", steps.len());
            let expected = format!("no {phase} steps in an API of type {}", kind.as_str());
            collector.report_text(format!("{path}.{phase}"), &found, expected);
        }
    }
}

/// A selector whose path has parameters.
struct Pattern<'a> {
    path: String,
    text: &'a str,
    segments: Vec<&'a str>,
    operator: PathOperator,
    methods: &'a [String],
}

/// Path parameters are extracted before it is known which flow matches, so two flows that may match the same path
/// must call the same segment by the same name.
fn check_parameters(flows: &[(String, &Flow)], collector: &ViolationCollector) {
    let mut patterns: Vec<Pattern<'_>> = Vec::new();
    for (path, flow) in flows.iter().filter(|(_, flow)| flow.enabled) {
        for (index, selector) in flow.selectors.iter().enumerate() {
            let Selector::Http {
                path: text,
                path_operator,
                methods,
                ..
            } = selector
            else {
                continue;
            };
            let segments: Vec<&str> = text.split('/').filter(|part| !part.is_empty()).collect();
            if !segments.iter().any(|segment| segment.starts_with(':')) {
                continue;
            }
            let pattern = Pattern {
                path: format!("{path}.selectors[{index}].path"),
                text,
                segments,
                operator: *path_operator,
                methods,
            };
            if let Some(other) = patterns.iter().find(|other| is_ambiguous(&pattern, other)) {
                let expected = format!(
                    "the parameter names of the overlapping path {:?} ({})",
                    other.text, other.path
                );
                collector.report_text(&pattern.path, pattern.text, expected);
            }
            patterns.push(pattern);
        }
    }
}

fn is_ambiguous(a: &Pattern<'_>, b: &Pattern<'_>) -> bool {
    let shares_method = a.methods.is_empty()
        || b.methods.is_empty()
        || a.methods.iter().any(|method| b.methods.contains(method));
    let shares_length = match (a.operator, b.operator) {
        (PathOperator::Equals, PathOperator::Equals) => a.segments.len() == b.segments.len(),
        (PathOperator::Equals, _) => a.segments.len() >= b.segments.len(),
        (_, PathOperator::Equals) => a.segments.len() <= b.segments.len(),
        _ => true,
    };
    if !shares_method || !shares_length {
        return false;
    }
    let mut differs = false;
    for (a, b) in a.segments.iter().zip(&b.segments) {
        match (a.strip_prefix(':'), b.strip_prefix(':')) {
            (Some(a), Some(b)) => differs |= a != b,
            (None, None) if a != b => return false,
            _ => {}
        }
    }
    differs
}

/// Returns what is expected instead of a flow's second selector of this type.
pub(crate) fn instead_of_second_selector(kind: &str) -> String {
    let spelling = match kind {
        "http" => ": one flow for each path, with its `methods` and `headers` in the same selector",
        "condition" => ": one condition that joins the tests with `&&` or `||`",
        "channel" => ": one flow for each channel",
        "mcp" => ": one selector that lists all `methods`",
        _ => "",
    };
    format!("at most one selector of each type{spelling}")
}

//! Validates the regular expressions of listeners and selectors by compiling them as edges do.

use tidegate_model::{
    Violation,
    api::{Flow, Listener, Selector},
};
use tidegate_pattern::Pattern;

use crate::lint::Lint;

/// The pattern that a `:name` segment matches (as in Gravitee APIM 4.6).
const PARAMETER: &str = r"[a-zA-Z0-9\-._~%!$&'()* +,;=:@|]+";
/// The wildcard origin.
const ANY: &str = "*";

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, violations) = (lint.api, &mut lint.violations);
    for (index, listener) in api.listeners.iter().enumerate() {
        let Listener::Http(http) = listener else {
            continue;
        };
        for (item, origin) in http
            .cors
            .iter()
            .flat_map(|cors| cors.allow_origin.iter().enumerate())
        {
            let path = format!("listeners[{index}].cors.allowOrigin[{item}]");
            check_origin(origin, path, violations);
        }
    }
    for (path, flow) in api.all_flows() {
        check_flow(flow, &path, violations);
    }
}

/// An origin with regex metacharacters is a pattern that must match the whole origin (as in
/// Gravitee APIM 4.6).
fn check_origin(origin: &str, path: String, violations: &mut Vec<Violation>) {
    if origin == ANY || !origin.contains(['(', '[', '*']) {
        return;
    }
    if let Err(reason) = Pattern::compile_whole(origin) {
        let expected = format!("an origin, or a regular expression of origins ({reason})");
        violations.push(Violation::new(path, format!("{origin:?}"), expected));
    }
}

fn check_flow(flow: &Flow, path: &str, violations: &mut Vec<Violation>) {
    for (index, selector) in flow.selectors.iter().enumerate() {
        let Selector::Http { path: pattern, .. } = selector else {
            continue;
        };
        if let Err(reason) = Pattern::compile(&selector_pattern(pattern)) {
            let selector_path = format!("{path}.selectors[{index}].path");
            let expected = if pattern.contains("/{") {
                "a path whose parameters are written as `:id`".to_owned()
            } else {
                format!("a path; its segments may be regular expressions ({reason})")
            };
            violations.push(Violation::new(
                selector_path,
                format!("{pattern:?}"),
                expected,
            ));
        }
    }
}

/// Builds the regex of a selector path. Segments are inserted unescaped, except for parameters.
pub(crate) fn selector_pattern(path: &str) -> String {
    let mut pattern = String::new();
    for segment in path.split('/').filter(|segment| !segment.is_empty()) {
        pattern.push('/');
        pattern.push_str(match segment.strip_prefix(':') {
            Some(name) if !name.is_empty() => PARAMETER,
            Some(_) | None => segment,
        });
    }
    pattern
}

/// Returns whether a part of a selector's path is more than plain text. A dot alone is taken for the character.
pub(crate) fn has_regex_syntax(text: &str) -> bool {
    text.contains([
        '*', '+', '?', '(', ')', '[', ']', '{', '}', '|', '^', '$', '\\',
    ])
}

//! Adapts the rules of a GRPCRoute to edges, which match and rank them as HTTP rules.

use std::collections::BTreeSet;

use tidegate_model::gateway::{Match, PathMatch, Rule, ValueMatch};

use super::matches::method_of_any_service;

pub(super) fn adapt(rules: &mut Vec<Rule>) {
    let copies = service_overrides(rules);
    rules.iter_mut().for_each(require_content_type);
    rules.extend(copies);
}

/// Leaves other requests than gRPC to the host's HTTPRoutes, if a match covers every path.
fn require_content_type(rule: &mut Rule) {
    rule.matches = rule.effective_matches().into_owned();
    for one in rule
        .matches
        .iter_mut()
        .filter(|it| it.path == PathMatch::default())
    {
        one.headers.push(ValueMatch {
            name: "content-type".to_owned(),
            value: "(?i)application/grpc.*".to_owned(),
            regex: true,
        });
        // It may already have had the most headers that a match can have.
        if !one.violations().is_empty() {
            one.headers.pop();
        }
    }
}

/// Returns copies of the rules for whole services, which outrank the rules for only a method.
///
/// A method is a pattern, and so outranks the prefix of a service. A pattern with an HTTP method
/// outranks both, but not the exact path of a service and a method.
fn service_overrides(rules: &[Rule]) -> Vec<Rule> {
    let matches = rules.iter().flat_map(|rule| &rule.matches);
    let methods = BTreeSet::from_iter(matches.filter_map(method_of_any_service));
    if methods.is_empty() {
        return Vec::new();
    }
    // With a `|`, the pattern would count as overlapping every protected path.
    let methods = format!("(?:{})?", Vec::from_iter(methods).join(")?(?:"));
    let copies = rules.iter().enumerate().map(|(index, rule)| Rule {
        name: rule.name.clone().or_else(|| Some(index.to_string())),
        matches: rule
            .matches
            .iter()
            .filter_map(|it| service_override(it, &methods))
            .collect(),
        ..rule.clone()
    });
    copies.filter(|rule| !rule.matches.is_empty()).collect()
}

fn service_override(original: &Match, methods: &str) -> Option<Match> {
    let service = match &original.path {
        PathMatch::Prefix(service) if service != "/" => service.replace('.', r"\."),
        _ => return None,
    };
    // The pattern of the methods can exceed the limits.
    let mut candidates = [methods, ".*"].into_iter().map(|methods| Match {
        path: PathMatch::Regex(format!("{service}/{methods}")),
        method: Some("POST".to_owned()),
        ..original.clone()
    });
    candidates.find(|it| it.violations().is_empty())
}

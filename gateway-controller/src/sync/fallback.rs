//! What is stored in place of a rejected route that names an API.

use tidegate_model::gateway::{Route, Rule};

const REASON: &str = "a version of the route that names an API was rejected";

/// Returns the versions to try instead of `desired`, best first. Each keeps the stored rules that have an API.
pub(crate) fn fallbacks(desired: &Route, stored: Option<&Route>) -> Vec<Route> {
    let Some(stored) = stored else {
        return vec![without_new_protection(desired, &[])];
    };
    let best = without_new_protection(desired, &stored.rules);
    // A new host can be the cause. Left out, it would get no rule with an API, and a catch-all would serve it without a key.
    let mut suspended = best.clone();
    for rule in &mut suspended.rules {
        rule.suspended |= rule.api.is_some() && desired.parents != stored.parents;
    }
    // New rules without an API were not meant for the old hosts.
    let mut on_old_parents = disable_unprotected(&best, &stored.rules);
    on_old_parents.parents.clone_from(&stored.parents);
    let mut versions = vec![
        best,
        suspended,
        on_old_parents,
        disable_unprotected(stored, &[]),
    ];
    versions.retain(|it| it != desired);
    versions.dedup();
    versions
}

/// Makes the rules whose API is not accepted yet respond 500, with the precedence of rules without an API.
fn without_new_protection(desired: &Route, stored: &[Rule]) -> Route {
    let mut route = desired.clone();
    let mut first_disabled = route.rules.len();
    for (index, rule) in route.rules.iter_mut().enumerate() {
        if protects_more(rule, stored) {
            first_disabled = first_disabled.min(index);
            *rule = Rule {
                matches: rule.matches.clone(),
                invalid: Some(REASON.to_owned()),
                ..Rule::default()
            };
        }
    }
    // The earlier rule wins a tie, so an accepted rule must precede its disabled successor.
    for rule in stored
        .iter()
        .rev()
        .filter(|it| protects_more(it, &desired.rules))
    {
        let mut rule = rule.clone();
        if route.rules.iter().any(|it| it.name == rule.name) {
            rule.name = None;
        }
        route.rules.insert(first_disabled, rule);
    }
    route
}

/// Returns whether the rule has an API that none of `others` has for the same matches.
fn protects_more(rule: &Rule, others: &[Rule]) -> bool {
    rule.api.is_some()
        && !others
            .iter()
            .any(|it| it.api == rule.api && it.matches == rule.matches)
}

fn disable_unprotected(route: &Route, except: &[Rule]) -> Route {
    let mut route = route.clone();
    for rule in &mut route.rules {
        if rule.api.is_none() && rule.invalid.is_none() && !except.contains(rule) {
            rule.invalid = Some(REASON.to_owned());
        }
    }
    route
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const API: Option<&str> = Some("orders");

    fn route(listener: &str, rules: &[(&str, Option<&str>)]) -> Route {
        let rules = rules
            .iter()
            .map(|(path, api)| json!({"matches": [{"path": {"prefix": path}}], "api": api}));
        serde_json::from_value(json!({
            "tag": "eu",
            "namespace": "shop",
            "parents": [{"gateway": "eu.main", "listener": listener}],
            "rules": Vec::from_iter(rules),
        }))
        .unwrap()
    }

    fn disabled(mut route: Route, index: usize) -> Route {
        route.rules[index].invalid = Some(REASON.to_owned());
        assert!(route.violations().is_empty());
        route
    }

    #[test]
    fn only_the_newly_protected_rules_are_disabled() {
        let stored = route("web", &[("/pub", None), ("/a", API), ("/old", API)]);
        let desired = route("web", &[("/pub", None), ("/a", API), ("/new", API)]);
        let rules = [("/pub", None), ("/a", API), ("/old", API), ("/new", None)];
        let best = disabled(route("web", &rules), 3);
        assert_eq!(fallbacks(&desired, Some(&best))[0], best);
        let versions = fallbacks(&desired, Some(&stored));
        assert_eq!(versions, [best, disabled(stored, 0)]);
    }

    #[test]
    fn a_first_version_keeps_its_requests_from_a_catch_all() {
        let versions = fallbacks(&route("web", &[("/a", API)]), None);
        assert_eq!(versions, [disabled(route("web", &[("/a", None)]), 0)]);
    }

    #[test]
    fn a_rejected_move_opens_nothing_on_either_parent() {
        let rules = [("/pub", None), ("/a", API), ("/admin", None)];
        let stored = route("web", &rules[..2]);
        let versions = fallbacks(&route("internal", &rules), Some(&stored));
        let mut suspended = route("internal", &rules);
        suspended.rules[1].suspended = true;
        assert_eq!(
            versions[..2],
            [suspended, disabled(route("web", &rules), 2)]
        );
    }
}

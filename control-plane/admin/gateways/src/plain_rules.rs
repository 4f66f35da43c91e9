//! Keeps a rule with an API from taking the requests of an earlier plain rule, one without an API, of another namespace.
//!
//! Edges let a protected rule outrank the plain rules of every namespace that its API does not allow.

use std::collections::HashSet;

use tidegate_model::gateway::{Match, Route, RouteObject, Rule, overlaps};

use crate::{
    binding::{Binding, BoundRoute, EarlierPlain, PlainOverlap, api_of},
    protection::{Denials, Protection},
};

/// A route of another namespace that has a plain rule.
pub(crate) struct PlainRoute<'a> {
    pub id: &'a str,
    /// The revision of its document before the write, or 0.
    pub revision: u64,
    pub route: &'a Route,
}

/// Denies the rules of `object` whose API does not allow an earlier plain rule that has precedence.
///
/// Every plain rule is earlier than a new host or match. For the others, only those count that the `stored` binding lists.
pub(crate) fn check(
    protection: &mut Protection<'_>,
    object: &RouteObject,
    stored: Option<&Binding>,
    others: &[PlainRoute<'_>],
    denials: &mut Denials,
) {
    let binding = &*protection.binding;
    let (parts, sequence) = (BoundRoute { object, binding }.parts(), binding.sequence);
    for other in others {
        let (id, namespace) = (other.id, &other.route.namespace);
        let known: HashSet<&PlainOverlap> = stored
            .and_then(|it| it.plain.get(id))
            .filter(|it| it.namespace == *namespace)
            .map(|it| it.allowed.iter().collect())
            .unwrap_or_default();
        let mut found = preceding(other.route, &parts);
        found.retain(|(_, it)| it.number == sequence || known.contains(it));
        if found.is_empty() {
            continue;
        }
        let mut allowed = Vec::new();
        for (rule, overlap) in found {
            if api_of(object, rule).is_some_and(|api| protection.allows(api, other.route)) {
                allowed.push(overlap);
                continue;
            }
            denials.rules.insert(rule);
            if overlap.number == sequence {
                let reason = format!(
                    "would take requests from the earlier route {id:?}, which has precedence: use another host or path, or allow the namespace {namespace:?} in this rule's API"
                );
                denials.new.insert(rule, reason);
            }
        }
        let earlier = EarlierPlain {
            namespace: namespace.clone(),
            revision: other.revision,
            allowed,
        };
        protection.binding.plain.insert(id.to_owned(), earlier);
    }
}

/// Returns where a plain rule of `other` precedes a rule of the numbered `parts`, with the position of the latter.
fn preceding(other: &Route, parts: &[(u64, Route)]) -> Vec<(usize, PlainOverlap)> {
    let (plain, plain_matches) = split(other, |rule| rule.api.is_none());
    let mut found = Vec::new();
    for (number, part) in parts {
        let (protected, protected_matches) = split(part, |rule| rule.api.is_some());
        for overlap in overlaps(&plain, &protected) {
            if overlap.precedes
                && let Some((_, theirs)) = plain_matches.get(overlap.rule)
                && let Some((rule, own)) = protected_matches.get(overlap.protected_rule)
            {
                let pair = PlainOverlap {
                    number: *number,
                    protected: own.clone(),
                    plain: theirs.clone(),
                };
                found.push((*rule, pair));
            }
        }
    }
    found
}

/// Returns a route with one rule for each match of the selected rules, and those matches with the positions of their rules.
fn split(route: &Route, select: fn(&Rule) -> bool) -> (Route, Vec<(usize, Match)>) {
    let (mut rules, mut matches) = (Vec::new(), Vec::new());
    for (index, rule) in route.rules.iter().enumerate().filter(|it| select(it.1)) {
        for one in rule.effective_matches().iter() {
            matches.push((index, one.clone()));
            rules.push(Rule {
                api: rule.api.clone(),
                matches: vec![one.clone()],
                ..Rule::default()
            });
        }
    }
    let by_match = Route {
        parents: route.parents.clone(),
        rank: route.rank.clone(),
        rules,
        ..Route::default()
    };
    (by_match, matches)
}

//! Numbers the hosts and matches of a route, so that edges can tell which of two matches is later.

use std::collections::HashMap;

use tidegate_model::gateway::{Match, Route, RouteObject, Rule, SequenceNumbers, host_key};

use crate::routes_by_host::hosts;

/// Why a route is published.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The write stores its document.
    Stored,
    /// An API or a listener has changed.
    Outdated,
}

/// One match of a route.
pub(crate) struct NumberedMatch<'a> {
    pub rule: &'a Rule,
    /// The position of the rule in its route.
    pub position: usize,
    pub condition: Match,
    pub number: u64,
}

pub(crate) fn numbered_matches(object: &RouteObject) -> Vec<NumberedMatch<'_>> {
    let mut all = Vec::new();
    for (position, rule) in object.route.rules.iter().enumerate() {
        let matches = rule.effective_matches().into_owned();
        all.extend(
            matches
                .into_iter()
                .enumerate()
                .map(|(index, condition)| NumberedMatch {
                    rule,
                    position,
                    condition,
                    number: object.sequence.of_match(position, index),
                }),
        );
    }
    all
}

/// Gives the number `new` to the hosts and matches that `route` did not have `before`. A match that gains or loses its API is new,
/// so that it takes no requests which another namespace has served until then.
pub(crate) fn number(
    route: &Route,
    before: Option<&RouteObject>,
    new: u64,
    cause: Cause,
) -> SequenceNumbers {
    let empty = RouteObject::default();
    let before = before
        .filter(|before| before.route.namespace == route.namespace)
        .unwrap_or(&empty);
    let mut sequence = SequenceNumbers::default();
    for (gateway, host) in hosts(route) {
        // The routes that follow the host of a listener keep their order.
        let followed = before
            .sequence
            .hosts
            .get(gateway)
            .filter(|_| cause == Cause::Outdated);
        let number = (before.sequence.of_host(gateway, host_key(host)))
            .or_else(|| followed?.values().copied().max());
        let known = sequence.hosts.entry(gateway.to_owned()).or_default();
        known.insert(host_key(host).to_owned(), number.unwrap_or(new));
    }
    let known: HashMap<_, _> = numbered_matches(before)
        .into_iter()
        .map(|old| ((old.condition, old.rule.api.is_some()), old.number))
        .collect();
    for rule in &route.rules {
        let matches = rule.effective_matches().into_owned().into_iter();
        let numbers = matches.map(|one| {
            known
                .get(&(one, rule.api.is_some()))
                .copied()
                .unwrap_or(new)
        });
        sequence.matches.push(numbers.collect());
    }
    sequence
}

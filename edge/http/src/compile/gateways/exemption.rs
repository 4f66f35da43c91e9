//! Decides whether a reservation leaves a request to an earlier rule, for which it lacks a consent.
//!
//! Such a rule is what suspends a protected rule. Edges find it for each request, because a list of the overlaps would grow with
//! the product of both Routes.

use std::collections::BTreeMap;

use tidegate_model::gateway::Precedence;

use super::{
    consent::{consent, protects, shares_with},
    matcher::{Comparison, MatchInput},
    route::{Candidate, CompiledRule, RuleApi},
};
use crate::compile::CompiledSnapshot;

/// The length of a host key and the precedence of a match. The greater one wins.
type Specificity = (usize, Precedence);

/// The rules that can exempt one request from reservations.
pub(super) struct Exemptions<'a> {
    input: &'a MatchInput<'a>,
    apis: &'a CompiledSnapshot,
    selected: &'a Candidate,
    /// The lowest sequence number for each specificity among the rules without an API. They count only for their own namespace.
    plain: BTreeMap<Specificity, u64>,
    /// The earliest rule of each namespace and API, with its number.
    protected: BTreeMap<(&'a str, &'a str), (&'a CompiledRule, u64)>,
}

impl<'a> Exemptions<'a> {
    /// `candidates` are those that the indexes of a port have for the request, and `selected` would serve it.
    pub(super) fn find(
        candidates: impl Iterator<Item = &'a Candidate>,
        selected: &'a Candidate,
        input: &'a MatchInput<'a>,
        apis: &'a CompiledSnapshot,
    ) -> Self {
        let (mut plain, mut protected) = (BTreeMap::new(), BTreeMap::new());
        let matching = candidates.filter(|it| {
            !it.rule.route.is_reserved && it.matcher.accepts(input, Comparison::Strict)
        });
        for candidate in matching {
            let (rule, namespace) = (&*candidate.rule, &*candidate.rule.route.namespace);
            for (specificity, number) in on_host(candidate, input.host) {
                let lowest = match &rule.api {
                    RuleApi::Keyless if *namespace == *selected.rule.route.namespace => {
                        plain.entry(specificity).or_insert(number)
                    }
                    RuleApi::Named(api) if protects(rule, apis) => {
                        &mut protected
                            .entry((namespace, api.as_str()))
                            .or_insert((rule, number))
                            .1
                    }
                    _ => break,
                };
                *lowest = number.min(*lowest);
            }
        }
        Self {
            input,
            apis,
            selected,
            plain,
            protected,
        }
    }

    /// Whether a reserved match leaves the request to the selected rule, whose namespace its API does not allow.
    pub(super) fn is_exempt_from(&self, reserved: &Candidate) -> bool {
        let inherited = reserved
            .rule
            .sequence
            .inherited(self.input, &self.selected.matcher);
        let mut hosts = on_host(reserved, self.input.host).peekable();
        hosts.peek().is_some()
            && hosts.all(|(specificity, number)| {
                let since = inherited.map_or(number, |it| it.min(number));
                self.plain
                    .range(specificity..)
                    .any(|(_, number)| *number < since)
                    || self.is_denied(&reserved.rule, since)
            })
    }

    /// Whether the API of an earlier protected rule denies the namespace of a reservation. That API then decides who gets the request.
    fn is_denied(&self, reserved: &CompiledRule, since: u64) -> bool {
        self.protected.values().any(|&(rule, number)| {
            // An edit can give a rule a higher number, but the control plane binds it without consent only if it is earlier.
            let is_earlier =
                number < since || !shares_with(reserved, &rule.route.namespace, self.apis);
            is_earlier && consent(rule, &reserved.route.namespace, self.apis) == Some(false)
        })
    }
}

/// Returns the specificity and the sequence number of a match, for each host of its Route that matches `host`.
fn on_host(candidate: &Candidate, host: &str) -> impl Iterator<Item = (Specificity, u64)> {
    let keys = candidate.rule.sequence.hosts.matching(host);
    keys.map(|(length, number)| ((length, candidate.precedence), number.max(candidate.number)))
}

//! What the control plane keeps about a route, beside its object for edges.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use tidegate_model::gateway::{
    HostNumbers, Match, Route, RouteObject, Rule, SequenceNumbers, host_key, host_keys,
};
use tidegate_state::ApiId;

use crate::{
    host_keys::HostKeys,
    part::Part,
    routes_by_host::{hosts, is_protected},
    seniority::{HostedRule, Seniority},
};

/// The number of the matches of a suspended rule, and of superseded matches. It is later than all others.
pub(crate) const LAST: u64 = u64::MAX;
/// Stands for a number that a match gets at the end of the write, so that the rules which the write binds are earlier.
pub(crate) const NEXT: u64 = LAST - 1;

/// Since when a route has had its requests, and what its names have resolved to.
///
/// Sequence numbers rise within a tag. A match on a host has the higher of their two numbers, so an edit of an old route is new.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Binding {
    /// The number of each of the route's [`hosts`].
    pub hosts: Vec<u64>,
    /// The number of each match of each rule.
    pub matches: Vec<Vec<u64>>,
    /// The deployed API of each name, whether or not it consents.
    pub apis: BTreeMap<String, Option<ApiId>>,
    /// The listeners of the parents without hosts.
    pub listeners: Vec<ListenerHost>,
    /// The protected requests that are older than their hosts or matches.
    pub inherited: Vec<Seniority>,
    /// When a reservation ends; `None` while its route waits for an API.
    pub reserved_until_ms: Option<u64>,
    /// A hash of the reasons for which a reservation lacks consents. When they change, a suspended rule may serve again.
    pub denials_hash: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct ListenerHost {
    pub gateway: String,
    pub listener: String,
    pub host: Option<String>,
}

/// Why a route is bound.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The write stores its document.
    Stored,
    /// An API, a listener or another route has changed.
    Outdated,
}

/// The numbers for what is new in a route.
#[derive(Clone, Copy)]
pub(crate) struct Numbers {
    pub new: u64,
    /// For the rules that are marked as suspended.
    pub suspended: u64,
}

/// The object of a route with its binding.
#[derive(Clone, Copy)]
pub(crate) struct BoundRoute<'a> {
    pub object: &'a RouteObject,
    pub binding: &'a Binding,
}

/// One match of a rule, with its sequence number.
pub(crate) struct NumberedMatch<'a> {
    pub rule: &'a Rule,
    /// The position of the rule in its route.
    position: usize,
    pub condition: Match,
    pub number: u64,
}

impl Binding {
    /// Numbers the hosts and matches of `route`. Those that it had `before` keep their numbers.
    pub(crate) fn number(
        &mut self,
        route: &Route,
        before: Option<BoundRoute<'_>>,
        numbers: Numbers,
        cause: Cause,
    ) {
        let before = before.filter(|it| it.object.route.namespace == route.namespace);
        let old_matches = before.map(BoundRoute::served).unwrap_or_default();
        let old_hosts: BTreeMap<(&str, &str), u64> = before
            .into_iter()
            .flat_map(BoundRoute::hosts)
            .map(|((gateway, host), number)| ((gateway, host_key(host)), number))
            .collect();
        // A narrower host has more precedence, so it is new unless the listener has narrowed it for a protected rule.
        let depth = match cause == Cause::Outdated && is_protected(route) {
            true => usize::MAX,
            false => 1,
        };
        let mut is_narrowed = false;
        for (gateway, host) in hosts(route) {
            let mut keys = host_keys(host_key(host)).take(depth);
            let old = keys.find_map(|key| old_hosts.get(&(gateway, key)).copied());
            is_narrowed |= old.is_some() && !old_hosts.contains_key(&(gateway, host_key(host)));
            self.hosts.push(old.unwrap_or(numbers.new));
        }
        for rule in &route.rules {
            let new = match rule.suspended {
                true => numbers.suspended,
                false => numbers.new,
            };
            // With its old place and its new precedence, a plain rule would suspend rules that needed no consent for it.
            let keeps_place = rule.api.is_some() || !is_narrowed;
            let number = |it: &Match| {
                let old = old_matches.get(&(it.clone(), rule.api.is_some()));
                old.copied().filter(|_| keeps_place).unwrap_or(new)
            };
            self.matches
                .push(rule.effective_matches().iter().map(number).collect());
        }
    }

    /// Returns since when a rule whose host or match has `number` has had the requests that `theirs` matches too.
    pub(crate) fn since(&self, number: u64, ours: HostedRule<'_>, theirs: HostedRule<'_>) -> u64 {
        if (number >= NEXT && theirs.1.api.is_some()) || ours.1.api.is_none() {
            return number;
        }
        let older = self
            .inherited
            .iter()
            .filter_map(|it| it.number(ours, theirs));
        older.fold(number, u64::min)
    }
}

impl<'a> BoundRoute<'a> {
    pub(crate) fn hosts(self) -> impl Iterator<Item = ((&'a str, Option<&'a str>), u64)> {
        let numbers = self.binding.hosts.iter().copied();
        hosts(&self.object.route).into_iter().zip(numbers)
    }

    /// Returns the matches of a rule with their numbers.
    fn matches(self, index: usize, rule: &Rule) -> Vec<(Match, u64)> {
        let numbers = self.binding.matches.get(index).into_iter().flatten();
        let matches = rule.effective_matches().into_owned();
        matches.into_iter().zip(numbers.copied()).collect()
    }

    /// Returns the number of each match of its plain and its bound rules. The key tells whether the rule is bound.
    fn served(self) -> HashMap<(Match, bool), u64> {
        let mut served = HashMap::new();
        for (index, rule) in self.object.route.rules.iter().enumerate() {
            let is_bound = self.object.api_of(rule).is_some();
            if is_bound || rule.api.is_none() {
                let matches = self
                    .matches(index, rule)
                    .into_iter()
                    .filter(|it| it.1 < NEXT);
                served.extend(matches.map(|(one, number)| ((one, is_bound), number)));
            }
        }
        served
    }

    /// Whether it protects a match on a host for which `route` names an API too.
    pub(crate) fn is_continued_by(self, route: &Route) -> bool {
        let is_named = |one: &Match| {
            let mut rules = route.rules.iter();
            rules.any(|it| it.api.is_some() && it.effective_matches().contains(one))
        };
        self.object.route.rules.iter().any(|rule| {
            self.object.api_of(rule).is_some() && rule.effective_matches().iter().any(is_named)
        }) && !hosts(&self.object.route).is_disjoint(&hosts(route))
    }

    /// Splits its requests by number.
    pub(crate) fn parts(self) -> Vec<(u64, Part)> {
        let numbers = self
            .binding
            .matches
            .iter()
            .flatten()
            .chain(&self.binding.hosts);
        let mut parts = Vec::new();
        for number in BTreeSet::from_iter(numbers.copied()) {
            parts.push((number, self.part(|it| it == number, |it| it <= number)));
            parts.push((number, self.part(|it| it < number, |it| it == number)));
        }
        parts.retain(|(_, it)| !it.route.parents.is_empty() && !it.positions.is_empty());
        parts
    }

    pub(crate) fn numbered_matches(self) -> impl Iterator<Item = NumberedMatch<'a>> {
        let rules = self.object.route.rules.iter().enumerate();
        rules.flat_map(move |(position, rule)| {
            let matches = self.matches(position, rule).into_iter();
            matches.map(move |(condition, number)| NumberedMatch {
                rule,
                position,
                condition,
                number,
            })
        })
    }

    /// Returns one of its matches on all its hosts.
    pub(crate) fn part_of(self, one: &NumberedMatch<'_>) -> Part {
        let mut part = self.hosts_part(|_| true);
        part.add_rule(one.position, one.rule, vec![one.condition.clone()]);
        part
    }

    pub(crate) fn host_numbers(self) -> HostNumbers {
        let mut numbers = HostNumbers::new();
        for ((gateway, host), number) in self.hosts() {
            let known = numbers.entry(gateway.to_owned()).or_default();
            known.insert(host_key(host).to_owned(), number);
        }
        numbers
    }

    /// Returns the numbers that edges need.
    pub(crate) fn sequence_numbers(self) -> SequenceNumbers {
        let inherited = self
            .binding
            .inherited
            .iter()
            .filter(|_| self.object.reserved);
        SequenceNumbers {
            hosts: self.host_numbers(),
            matches: self.binding.matches.clone(),
            inherited: inherited.map(Seniority::numbers).collect(),
        }
    }

    /// Whether a rule has requests from before `number` on one of these hosts.
    pub(crate) fn is_older(self, rule: usize, hosts: &HostKeys, number: u64) -> bool {
        let mut matches = self.binding.matches.get(rule).into_iter().flatten();
        matches.any(|it| *it < number)
            && self.hosts().any(|((gateway, host), since)| {
                since < number && hosts.contains(gateway, host_key(host))
            })
    }

    /// Whether it is a reservation with a superseded match.
    pub(crate) fn is_superseded(self) -> bool {
        self.object.reserved && self.binding.matches.iter().flatten().any(|it| *it == LAST)
    }

    fn hosts_part(self, has_host: impl Fn(u64) -> bool) -> Part {
        let mut part = Part::default();
        for ((gateway, host), _) in self.hosts().filter(|it| has_host(it.1)) {
            part.add_host(gateway, host);
        }
        part
    }

    fn part(self, has_host: impl Fn(u64) -> bool, has_match: impl Fn(u64) -> bool) -> Part {
        let mut part = self.hosts_part(has_host);
        for (index, rule) in self.object.route.rules.iter().enumerate() {
            let selected = self
                .matches(index, rule)
                .into_iter()
                .filter(|it| has_match(it.1));
            let matches = Vec::from_iter(selected.map(|it| it.0));
            if !matches.is_empty() {
                part.add_rule(index, rule, matches);
            }
        }
        part
    }
}

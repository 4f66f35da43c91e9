//! What the control plane keeps about a route that names APIs, beside its object for edges.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::{Deserialize, Serialize};
use tidegate_model::gateway::{Match, Parent, Route, RouteObject, Rule};
use tidegate_state::ApiId;

use crate::protected_routes::hosts;

/// The `api` that edges get for a suspended rule. It is never bound, while other rules of the route can keep the real name.
pub(crate) const SUSPENDED: &str = "";

/// The order in which a route began to protect its requests, and all that its object was derived from.
///
/// Sequence numbers rise within a tag. A match on a host has the higher of their two numbers, so an edit of an old route is new.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Binding {
    /// The number of the last change of the object.
    pub sequence: u64,
    /// The number of each of the route's [`hosts`].
    pub hosts: Vec<u64>,
    /// The number of each match of each rule. Only those of bound rules count.
    pub matches: Vec<Vec<u64>>,
    /// The deployed API of each name, whether or not it consents.
    pub apis: BTreeMap<String, Option<ApiId>>,
    /// Whether each API that was consulted allowed a namespace.
    pub consents: BTreeSet<(ApiId, String, bool)>,
    /// The `sequence` of each earlier route that it overlaps.
    pub earlier: BTreeMap<String, u64>,
    /// The routes with an earlier rule without an API that precedes one of its rules, by ID.
    pub plain: BTreeMap<String, EarlierPlain>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct EarlierPlain {
    pub namespace: String,
    /// The revision of the route's document.
    pub revision: u64,
    /// The overlaps that have consent. The others have suspended their rules.
    pub allowed: Vec<PlainOverlap>,
}

/// A match without an API that already preceded a match when that became protected under `number`.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct PlainOverlap {
    pub number: u64,
    pub protected: Match,
    pub plain: Match,
}

/// The object of a route with its binding.
#[derive(Clone, Copy)]
pub(crate) struct BoundRoute<'a> {
    pub object: &'a RouteObject,
    pub binding: &'a Binding,
}

impl Binding {
    /// Includes the numbers of earlier routes, so that one which is deleted and stored again gets another.
    pub(crate) fn highest_number(&self) -> u64 {
        self.earlier.values().copied().fold(self.sequence, u64::max)
    }

    /// Numbers the hosts and matches of `route`. Those that its `stored` version protects keep their numbers.
    pub(crate) fn new(route: &Route, stored: Option<BoundRoute<'_>>, sequence: u64) -> Self {
        let mut old_hosts = BTreeMap::<(&str, Option<&str>), u64>::new();
        let mut old_matches = HashMap::<Match, u64>::new();
        if let Some(stored) = stored.filter(|it| it.object.route.namespace == route.namespace) {
            let numbers = stored.binding.hosts.iter().copied();
            old_hosts.extend(hosts(&stored.object.route).into_iter().zip(numbers));
            for rule in 0..stored.object.route.rules.len() {
                old_matches.extend(stored.matches(rule));
            }
        }
        let of_rule = |rule: &Rule| -> Vec<u64> {
            let number = |it: &Match| old_matches.get(it).copied().unwrap_or(sequence);
            rule.effective_matches().iter().map(number).collect()
        };
        Self {
            sequence,
            hosts: hosts(route)
                .iter()
                .map(|it| old_hosts.get(it).copied().unwrap_or(sequence))
                .collect(),
            matches: route.rules.iter().map(of_rule).collect(),
            ..Self::default()
        }
    }
}

impl BoundRoute<'_> {
    /// Returns the matches of a rule with their numbers, if the rule is bound.
    fn matches(self, index: usize) -> Vec<(Match, u64)> {
        let rule = api_of(self.object, index).and(self.object.route.rules.get(index));
        let matches = rule.map(|it| it.effective_matches().into_owned());
        let numbers = self.binding.matches.get(index).into_iter().flatten();
        matches
            .into_iter()
            .flatten()
            .zip(numbers.copied())
            .collect()
    }

    /// Splits what it protects by number.
    pub(crate) fn parts(self) -> Vec<(u64, Route)> {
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
        parts
    }

    /// Returns what it has protected since before `number`.
    pub(crate) fn before(self, number: u64) -> Route {
        self.part(|it| it < number, |it| it < number)
    }

    /// Rules keep their positions. One that is not in the part has no `api`.
    fn part(self, has_host: impl Fn(u64) -> bool, has_match: impl Fn(u64) -> bool) -> Route {
        let route = &self.object.route;
        let numbered = hosts(route)
            .into_iter()
            .zip(self.binding.hosts.iter().copied());
        let parents = numbered
            .filter(|it| has_host(it.1))
            .map(|((gateway, host), _)| Parent {
                gateway: gateway.to_owned(),
                listener: String::new(),
                hosts: Vec::from_iter(host.map(str::to_owned)),
            });
        let rules = route.rules.iter().enumerate().map(|(index, rule)| {
            let selected = self.matches(index).into_iter().filter(|it| has_match(it.1));
            let matches = Vec::from_iter(selected.map(|it| it.0));
            Rule {
                api: rule.api.as_ref().filter(|_| !matches.is_empty()).cloned(),
                matches,
                ..Rule::default()
            }
        });
        Route {
            parents: parents.collect(),
            rank: route.rank.clone(),
            rules: rules.collect(),
            ..Route::default()
        }
    }
}

/// Returns the ID of the API that a rule is bound to.
pub(crate) fn api_of(object: &RouteObject, rule: usize) -> Option<&ApiId> {
    object.apis.get(object.route.rules.get(rule)?.api.as_ref()?)
}

pub(crate) fn is_suspended(rule: &Rule) -> bool {
    rule.api.as_deref() == Some(SUSPENDED)
}

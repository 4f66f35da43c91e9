//! Finds the rules of one route that can match the protected requests of another.

use std::{borrow::Cow, cmp::Ordering, collections::HashSet};

use percent_encoding::percent_decode_str;

use super::{Match, PathMatch, Route, Rule, ValueMatch, host_key, host_keys};

/// Two rules that may match the same request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Overlap {
    /// The index of the rule in the first route.
    pub rule: usize,
    /// The index of the rule with an `api` in the second route.
    pub protected_rule: usize,
    /// Whether the first rule may win such a request, by host, precedence and rank.
    pub precedes: bool,
}

/// Returns the rules of `route` that may match a request which a rule of `protected` with an `api` matches, on any listener
/// of a common gateway.
///
/// It errs towards overlap: only disjoint hosts, paths, methods or exact values separate two matches. A parent without hosts
/// counts as every host, so pass published routes, which have the hosts of their listeners.
#[must_use]
pub fn overlaps(route: &Route, protected: &Route) -> Vec<Overlap> {
    let Some(by_host) = compare_hosts(route, protected) else {
        return Vec::new();
    };
    let by_rank = protected.rank.cmp(&route.rank);
    let mut found = Vec::new();
    for (rule, one) in route.rules.iter().enumerate() {
        for (protected_rule, other) in protected.rules.iter().enumerate() {
            if other.api.is_some()
                && let Some(by_match) = compare_rules(one, other)
            {
                let precedes = by_host.then(by_match).then(by_rank).is_ge();
                found.push(Overlap {
                    rule,
                    protected_rule,
                    precedes,
                });
            }
        }
    }
    found
}

/// Pairs of a gateway and a [`host_key`].
type Hosts<'a> = HashSet<(&'a str, &'a str)>;

/// Returns how specific `one` is at best, compared with `other`, for a host that both serve.
fn compare_hosts(one: &Route, other: &Route) -> Option<Ordering> {
    let (one, other) = (hosts(one), hosts(other));
    if has_narrower(&one, &other) {
        Some(Ordering::Greater)
    } else if !one.is_disjoint(&other) {
        Some(Ordering::Equal)
    } else {
        has_narrower(&other, &one).then_some(Ordering::Less)
    }
}

fn hosts(route: &Route) -> Hosts<'_> {
    let mut found = Hosts::new();
    for parent in &route.parents {
        let keys = parent.host_patterns().map(host_key);
        found.extend(keys.map(|key| (parent.gateway.as_str(), key)));
    }
    found
}

fn has_narrower<'a>(one: &Hosts<'a>, other: &Hosts<'a>) -> bool {
    one.iter().any(|&(gateway, key)| {
        host_keys(key)
            .skip(1)
            .any(|wider| other.contains(&(gateway, wider)))
    })
}

/// Returns the precedence of `one` at best, compared with `other`, for a request that both may match.
fn compare_rules(one: &Rule, other: &Rule) -> Option<Ordering> {
    let others = other.effective_matches();
    let mut best = None;
    for one in one.effective_matches().iter() {
        for other in others.iter().filter(|other| one.may_intersect(other)) {
            best = best.max(Some(one.precedence().cmp(&other.precedence())));
        }
    }
    best
}

impl Match {
    /// Returns whether a request may satisfy both. It errs towards `true`.
    #[must_use]
    pub fn may_intersect(&self, other: &Self) -> bool {
        let (paths, other_paths) = (Paths::of(&self.path), Paths::of(&other.path));
        let methods = self.method.as_ref().zip(other.method.as_ref());
        (paths.contains(&other_paths.start) || other_paths.contains(&paths.start))
            && methods.is_none_or(|(one, other)| one.eq_ignore_ascii_case(other))
            && !contradict(&self.headers, &other.headers, str::eq_ignore_ascii_case)
            && !contradict(&self.query, &other.query, |one, other| one == other)
    }
}

/// Returns whether both require different values for one name. In the Gateway API only the first condition on a name counts.
fn contradict(one: &[ValueMatch], other: &[ValueMatch], is_same: fn(&str, &str) -> bool) -> bool {
    one.iter().any(|named| {
        let firsts = [one, other].map(|list| list.iter().find(|it| is_same(&it.name, &named.name)));
        matches!(firsts, [Some(one), Some(other)] if !one.regex && !other.regex && one.value != other.value)
    })
}

/// A superset of the paths that a [`PathMatch`] accepts. They are decoded, because an escape is only another spelling.
struct Paths<'a> {
    condition: &'a PathMatch,
    /// The shortest member, with which all others begin.
    start: Cow<'a, [u8]>,
}

impl<'a> Paths<'a> {
    fn of(condition: &'a PathMatch) -> Self {
        Self {
            condition,
            start: percent_decode_str(condition.literal_start()).into(),
        }
    }

    fn contains(&self, path: &[u8]) -> bool {
        path.strip_prefix(&*self.start)
            .is_some_and(|rest| match self.condition {
                PathMatch::Exact(_) => rest.is_empty(),
                PathMatch::Prefix(_) => rest.is_empty() || rest.starts_with(b"/"),
                PathMatch::Regex(_) => true,
            })
    }
}

impl PathMatch {
    /// Returns a text with which all its paths begin. That of a prefix has no final slash.
    #[must_use]
    pub fn literal_start(&self) -> &str {
        match self {
            Self::Exact(path) => path,
            Self::Prefix(path) => path.trim_end_matches('/'),
            Self::Regex(pattern) => literal_start(pattern),
        }
    }
}

/// Returns a text with which all matches of a regular expression begin.
fn literal_start(pattern: &str) -> &str {
    if pattern.contains('|') {
        return "";
    }
    let pattern = pattern.strip_prefix('^').unwrap_or(pattern);
    let rest = pattern.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "/-_".contains(c));
    // A repetition can make the last character optional, even after a `+`.
    let repeated = usize::from(rest.starts_with(['?', '*', '+', '{']));
    &pattern[..(pattern.len() - rest.len()).saturating_sub(repeated)]
}

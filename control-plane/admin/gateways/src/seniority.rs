//! Lets a changed host or match keep its place in the order, for the requests that its namespace has protected all along.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use serde::{Deserialize, Serialize};
use tidegate_control_access::encode;
use tidegate_model::gateway::{
    InheritedNumbers, Match, PathMatch, Route, Rule, ValueMatch, host_keys,
};

use crate::host_keys::keyed_hosts;

/// Bounds what one route inherits. The oldest is kept.
const INHERITED_BYTES_MAX: usize = 128 * 1024;

/// Since when some matches have been protected on some hosts: the higher of their two sequence numbers.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Seniority {
    /// By gateway and host key. The origin is the length of a host key.
    hosts: BTreeMap<String, BTreeMap<String, Since<usize>>>,
    matches: Vec<(Match, Since<Match>)>,
    /// Whether it counts only against rules without an API, because others may have protected its requests since.
    #[serde(default)]
    pub was_suspended: bool,
}

#[derive(Clone, Serialize, Deserialize)]
struct Since<T> {
    number: u64,
    /// What got the number, and so tells the precedence at that time.
    origin: T,
}

/// A rule on the hosts of a route.
pub(crate) type HostedRule<'a> = (&'a Route, &'a Rule);

impl Seniority {
    pub(crate) fn add_host(&mut self, gateway: &str, key: &str, number: u64) {
        let origin = key.len();
        self.set_host(gateway, key, Since { number, origin });
    }

    pub(crate) fn add_match(&mut self, origin: Match, number: u64) {
        self.matches
            .push((origin.clone(), Since { number, origin }));
    }

    /// Returns the sequence numbers in the form that edges get.
    pub(crate) fn numbers(&self) -> InheritedNumbers {
        let hosts = self.hosts.iter().map(|(gateway, known)| {
            let numbers = known.iter().map(|(key, since)| (key.clone(), since.number));
            (gateway.clone(), numbers.collect())
        });
        let matches = self
            .matches
            .iter()
            .map(|(one, since)| (one.clone(), since.number));
        InheritedNumbers {
            hosts: hosts.collect(),
            matches: matches.collect(),
        }
    }

    /// Returns the parts of `sources` that make some of these requests older.
    pub(crate) fn inherit(&self, sources: &[Self]) -> Vec<Self> {
        let mut sources = Vec::from_iter(sources.iter().map(|it| it.within(self)));
        sources
            .retain(|it| !it.hosts.is_empty() && !it.matches.is_empty() && !it.is_implied_by(self));
        sources.sort_by_key(|it| it.matches.iter().map(|one| one.1.number).min());
        let (mut kept, mut bytes) = (Vec::<Self>::new(), 0);
        for source in sources {
            if !kept.iter().any(|it| it.includes(&source)) {
                bytes += encode(&source).len();
                if bytes > INHERITED_BYTES_MAX {
                    break;
                }
                kept.push(source);
            }
        }
        kept
    }

    /// Returns the seniority of only those requests that `limit` has too.
    pub(crate) fn within(&self, limit: &Self) -> Self {
        let mut common = Self {
            was_suspended: self.was_suspended,
            ..Self::default()
        };
        for (gateway, key, _) in self.all_hosts().chain(limit.all_hosts()) {
            if let (Some(since), Some(_)) = (self.host(gateway, key), limit.host(gateway, key)) {
                common.set_host(gateway, key, since.clone());
            }
        }
        for (one, since) in &self.matches {
            let others = || limit.matches.iter().map(|it| &it.0);
            if others().any(|it| covers(it, &[one])) {
                common.matches.push((one.clone(), since.clone()));
            } else {
                let parts = others().filter_map(|it| intersection(one, it));
                common.matches.extend(parts.map(|it| (it, since.clone())));
            }
        }
        common
    }

    /// Returns its number for the requests that both rules match, if it has them all. It has none if `ours` has since gained
    /// precedence over a rule with an API, because that takes protected requests.
    pub(crate) fn number(&self, ours: HostedRule<'_>, theirs: HostedRule<'_>) -> Option<u64> {
        if self.was_suspended && theirs.1.api.is_some() {
            return None;
        }
        let (own_hosts, other_hosts) = (keyed_hosts(ours.0), keyed_hosts(theirs.0));
        let (mut latest, mut by_host) = (0_u64, BTreeSet::new());
        for &(gateway, key) in own_hosts.union(&other_hosts) {
            let own = host_keys(key).find(|it| own_hosts.contains(&(gateway, *it)));
            let other = host_keys(key).find(|it| other_hosts.contains(&(gateway, *it)));
            if let (Some(own), Some(other)) = (own, other) {
                let since = self.host(gateway, key)?;
                latest = latest.max(since.number);
                by_host.insert((own.len().cmp(&other.len()), since.origin.cmp(&other.len())));
            }
        }
        let (own_matches, other_matches) =
            (ours.1.effective_matches(), theirs.1.effective_matches());
        for own in own_matches.iter() {
            for other in other_matches.iter().filter(|it| own.may_intersect(it)) {
                let by_match = |one: &Match| one.precedence().cmp(&other.precedence());
                let has_gained = |origin: &Match| {
                    let mut all = by_host.iter();
                    all.any(|(now, before)| now.then(by_match(own)) > before.then(by_match(origin)))
                };
                let found = self.matches.iter().filter(|(one, since)| {
                    covers(one, &[own, other])
                        && (theirs.1.api.is_none() || !has_gained(&since.origin))
                });
                latest = latest.max(found.map(|it| it.1.number).min()?);
            }
        }
        Some(latest)
    }

    /// Whether no host or match of `current` is later than what this has of it.
    fn is_implied_by(&self, current: &Self) -> bool {
        current.includes(self)
            && current.all_hosts().all(|(gateway, key, now)| {
                self.host(gateway, key)
                    .is_none_or(|it| now.number <= it.number)
            })
            && current.matches.iter().all(|(one, now)| {
                let mut all = self.matches.iter();
                all.all(|it| now.number <= it.1.number || !one.may_intersect(&it.0))
            })
    }

    /// Whether it has had all requests of `other` for at least as long.
    fn includes(&self, other: &Self) -> bool {
        (other.was_suspended || !self.was_suspended)
            && other.all_hosts().all(|(gateway, key, since)| {
                self.host(gateway, key)
                    .is_some_and(|it| it.number <= since.number)
            })
            && other.matches.iter().all(|(one, since)| {
                let mut all = self.matches.iter();
                all.any(|it| it.1.number <= since.number && covers(&it.0, &[one]))
            })
    }

    /// Returns the oldest entry that includes a host.
    fn host(&self, gateway: &str, key: &str) -> Option<&Since<usize>> {
        let known = self.hosts.get(gateway)?;
        let including = host_keys(key).filter_map(|it| known.get(it));
        including.min_by_key(|it| (it.number, Reverse(it.origin)))
    }

    fn set_host(&mut self, gateway: &str, key: &str, since: Since<usize>) {
        let known = self.hosts.entry(gateway.to_owned()).or_default();
        known.insert(key.to_owned(), since);
    }

    fn all_hosts(&self) -> impl Iterator<Item = (&str, &str, &Since<usize>)> {
        self.hosts.iter().flat_map(|(gateway, known)| {
            known
                .iter()
                .map(move |(key, since)| (gateway.as_str(), key.as_str(), since))
        })
    }
}

/// Whether `wide` is certain to match each request that satisfies all of `narrow`.
pub(crate) fn covers(wide: &Match, narrow: &[&Match]) -> bool {
    let has_header = |one: &ValueMatch| {
        let mut all = narrow.iter().flat_map(|it| &it.headers);
        all.any(|it| {
            it.name.eq_ignore_ascii_case(&one.name)
                && it.value == one.value
                && it.regex == one.regex
        })
    };
    narrow.iter().any(|it| covers_path(&wide.path, &it.path))
        && (wide.method.is_none() || narrow.iter().any(|it| it.method == wide.method))
        && wide.headers.iter().all(has_header)
        && wide
            .query
            .iter()
            .all(|one| narrow.iter().any(|it| it.query.contains(one)))
}

fn covers_path(wide: &PathMatch, narrow: &PathMatch) -> bool {
    if !matches!(wide, PathMatch::Prefix(_)) {
        return wide == narrow;
    }
    let (prefix, is_regex) = (wide.literal_start(), matches!(narrow, PathMatch::Regex(_)));
    let rest = narrow.literal_start().strip_prefix(prefix);
    prefix.is_empty() || rest.is_some_and(|it| it.starts_with('/') || (it.is_empty() && !is_regex))
}

/// Returns the match for the requests of both, if one can express them.
fn intersection(one: &Match, other: &Match) -> Option<Match> {
    let mut orders = [(one, other), (other, one)].into_iter();
    let (wide, narrow) =
        orders.find(|it| covers_path(&it.0.path, &it.1.path) && one.may_intersect(other))?;
    let mut common = narrow.clone();
    common.method = narrow.method.as_ref().or(wide.method.as_ref()).cloned();
    let headers = wide
        .headers
        .iter()
        .filter(|it| !narrow.headers.contains(it));
    common.headers.extend(headers.cloned());
    let query = wide.query.iter().filter(|it| !narrow.query.contains(it));
    common.query.extend(query.cloned());
    Some(common)
}

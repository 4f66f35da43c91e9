//! Since when a Route has had a request. See [`SequenceNumbers`].

use tidegate_model::gateway::{HostNumbers, Rule, SequenceNumbers, host_keys};

use super::matcher::{MatchInput, Matcher};

/// The numbers that the matches of a Route share on one Gateway.
#[derive(Debug)]
pub(super) struct Sequence {
    pub(super) hosts: Hosts,
    inherited: Box<[Inherited]>,
}

/// Sorted host keys with their numbers.
#[derive(Debug)]
pub(super) struct Hosts(Box<[(Box<str>, u64)]>);

#[derive(Debug)]
struct Inherited {
    hosts: Hosts,
    matches: Box<[(Matcher, u64)]>,
}

impl Sequence {
    /// An inherited match that does not compile has had no requests.
    pub(super) fn compile(spec: &SequenceNumbers, gateway: &str) -> Self {
        let protected = Rule {
            api: Some(String::new()),
            ..Rule::default()
        };
        let inherited = spec.inherited.iter().map(|it| Inherited {
            hosts: Hosts::new(&it.hosts, gateway),
            matches: it
                .matches
                .iter()
                .filter_map(|(one, number)| {
                    Some((Matcher::compile(one, &protected).ok()?, *number))
                })
                .collect(),
        });
        Self {
            hosts: Hosts::new(&spec.hosts, gateway),
            inherited: inherited.collect(),
        }
    }

    /// Returns the lowest number of the inherited matches that would keep a request from the `selected` one.
    pub(super) fn inherited(&self, input: &MatchInput<'_>, selected: &Matcher) -> Option<u64> {
        let numbers = self.inherited.iter().filter_map(|it| {
            let host = it.hosts.matching(input.host).map(|it| it.1).min()?;
            let matching = it
                .matches
                .iter()
                .filter(|(one, _)| one.may_accept(input) && !one.excludes(selected, input));
            Some(host.max(matching.map(|it| it.1).min()?))
        });
        numbers.min()
    }
}

impl Hosts {
    fn new(all: &HostNumbers, gateway: &str) -> Self {
        let own = all.get(gateway).into_iter().flatten();
        Self(
            own.map(|(key, number)| (key.as_str().into(), *number))
                .collect(),
        )
    }

    /// Returns the length and the number of each key that matches `host`.
    pub(super) fn matching(&self, host: &str) -> impl Iterator<Item = (usize, u64)> {
        host_keys(host).filter_map(|key| {
            let position = self.0.binary_search_by_key(&key, |it| &it.0).ok()?;
            Some((key.len(), self.0[position].1))
        })
    }
}

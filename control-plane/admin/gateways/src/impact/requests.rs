//! Finds the rule that serves the requests of a match.

use std::{cmp::Reverse, fmt};

use tidegate_model::gateway::{Match, Parent, PathMatch, Route, Rule, host_matches};

use crate::{index::TagIndex, served_hosts::served_hosts};

/// The requests of one match, on one host of a listener.
pub(super) struct Requests<'a> {
    parent: &'a Parent,
    listener_host: Option<&'a str>,
    host: &'a str,
    conditions: Match,
}

impl<'a> Requests<'a> {
    /// Returns those of a rule of `route`, on the listeners that exist.
    pub(super) fn of(
        tag: &'a TagIndex,
        route: &'a Route,
        rule: &'a Rule,
    ) -> impl Iterator<Item = Self> {
        let attached = route.parents.iter().filter_map(move |parent| {
            let listeners = &tag.gateways.get(&parent.gateway)?.listeners;
            Some((parent, listeners.get(&parent.listener)?.as_deref()))
        });
        attached.flat_map(move |(parent, listener_host)| {
            served_hosts(parent, listener_host).flat_map(move |host| {
                let matches = rule.effective_matches().into_owned();
                matches.into_iter().map(move |conditions| Self {
                    parent,
                    listener_host,
                    host,
                    conditions,
                })
            })
        })
    }

    /// Returns the first in precedence of the rules that match all these requests, with the ID of its route.
    /// Each comparison is deducted from `budget`.
    pub(super) fn winner<'r>(
        &self,
        routes: impl Iterator<Item = (&'r str, &'r Route)>,
        budget: &mut usize,
    ) -> Option<(&'r str, &'r Rule)> {
        let mut candidates = Vec::new();
        for (id, route) in routes {
            *budget = budget.saturating_sub(route.parents.len());
            let Some(host) = self.host_precedence(route) else {
                continue;
            };
            for rule in &route.rules {
                let matches = rule.effective_matches();
                *budget = budget.saturating_sub(matches.len());
                let covering = matches.iter().filter(|it| covers(it, &self.conditions));
                if let Some(precedence) = covering.map(Match::precedence).max() {
                    candidates.push(((Reverse((host, precedence)), &route.rank, id), rule));
                }
            }
        }
        let first = candidates.into_iter().min_by_key(|(order, _)| *order);
        first.map(|((_, _, id), rule)| (id, rule))
    }

    fn host_precedence(&self, route: &Route) -> Option<(bool, usize)> {
        let parents = route.parents.iter();
        parents
            .filter(|it| it.gateway == self.parent.gateway && it.listener == self.parent.listener)
            .flat_map(|it| served_hosts(it, self.listener_host))
            .filter(|pattern| host_matches(pattern, self.host))
            .map(|pattern| (!pattern.starts_with('*'), pattern.len()))
            .max()
    }
}

impl fmt::Display for Requests<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (PathMatch::Exact(path) | PathMatch::Prefix(path) | PathMatch::Regex(path)) =
            &self.conditions.path;
        let host = if self.host == "*" { "" } else { self.host };
        let (address, listener) = (format!("{host}{path}"), &self.parent.listener);
        write!(
            formatter,
            "requests for {address:?} on the listener {listener:?}"
        )
    }
}

/// Returns whether `wide` matches every request that `narrow` does. Regular expressions are compared as text.
fn covers(wide: &Match, narrow: &Match) -> bool {
    let has_paths = match (&wide.path, &narrow.path) {
        (PathMatch::Prefix(prefix), _) if prefix == "/" => true,
        (
            PathMatch::Prefix(prefix),
            PathMatch::Exact(path) | PathMatch::Prefix(path) | PathMatch::Regex(path),
        ) => path
            .trim_start_matches('^')
            .strip_prefix(prefix.trim_end_matches('/'))
            .is_some_and(|rest| rest.is_empty() || rest.starts_with('/')),
        (one, other) => one == other,
    };
    has_paths
        && (wide.method.is_none() || wide.method == narrow.method)
        && wide.headers.iter().all(|it| narrow.headers.contains(it))
        && wide.query.iter().all(|it| narrow.query.contains(it))
}

//! Selects the rule for a request on one port of a Gateway.
//!
//! A rule bound to an API is *protected*: another namespace gets none of its requests without that API's consent, however
//! specific its match or its listener is. They stay protected when its own listener is removed, or no longer gets them.

use std::{cell::LazyCell, ptr, sync::Arc};

use tidegate_model::gateway::host_keys;
use tidegate_policy::alternative_interpretations;

use super::{
    consent::{protects, shares_with},
    exemption::Exemptions,
    listener::Listener,
    matcher::MatchInput,
    method_override::method_overrides,
    path_override::path_overrides,
    port::CompiledPort,
    route::{Candidate, CompiledRule, RuleApi},
    search::Search,
};
use crate::compile::CompiledSnapshot;

/// The namespaces whose rules one reserved request passes over. Each costs another search.
const SKIPPED_MAX: usize = 8;

/// Why no rule serves a request.
#[derive(Debug)]
pub(crate) enum Unmatched {
    NotFound,
    /// Its TLS session belongs to another listener.
    Misdirected,
    /// A backend may read it as a request of another API. This is the label of the rule that names an API.
    Ambiguous(Arc<str>),
    /// A protected rule keeps it from other rules, but cannot serve it. This is the label of that rule.
    Reserved(Arc<str>),
}

impl CompiledPort {
    /// Returns the rule for a request, and the length of the prefix that it has matched. `server_name` is `None` without TLS,
    /// and empty without SNI.
    pub(crate) fn select(
        &self,
        input: &MatchInput<'_>,
        server_name: Option<&str>,
        apis: &CompiledSnapshot,
    ) -> Result<(&CompiledRule, usize), Unmatched> {
        let listener = self.listener(input.host).ok_or(Unmatched::NotFound)?;
        if let Some(name) = server_name
            && self
                .listener(name)
                .is_none_or(|it| !Arc::ptr_eq(it, listener))
        {
            return Err(Unmatched::Misdirected);
        }
        let search = Search {
            input,
            apis,
            selected: None,
            is_exempt_from: &|_| false,
            skipped: &[],
        };
        let found = match self.protected {
            0 => listener.find(search, |_| true).ok_or(Unmatched::NotFound)?,
            _ => self.find_unreserved(listener, search)?,
        };
        Ok((&*found.rule, found.matcher.path.prefix_len()))
    }

    fn listener(&self, host: &str) -> Option<&Arc<Listener>> {
        host_keys(host).find_map(|key| self.listeners.get(key))
    }

    /// Returns the best match that may have the request. A rule from which it is reserved hides no other rule.
    fn find_unreserved<'p>(
        &'p self,
        listener: &'p Listener,
        search: Search<'_>,
    ) -> Result<&'p Candidate, Unmatched> {
        let (mut skipped, mut cause) = (Vec::new(), Unmatched::NotFound);
        loop {
            let search = Search {
                skipped: &skipped,
                ..search
            };
            let found = self.find_permitted(listener, search).ok_or(cause)?;
            cause = match self.check_bypass(listener, found, search) {
                Ok(()) => {
                    return self
                        .check_other_readings(listener, found, search)
                        .map(|()| found);
                }
                Err(cause) => cause,
            };
            let is_bound = matches!(found.rule.api, RuleApi::Named(_));
            if is_bound || skipped.len() == SKIPPED_MAX || !matches!(cause, Unmatched::Reserved(_))
            {
                return Err(cause);
            }
            skipped.push(&found.rule.route.namespace);
        }
    }

    /// Returns the matches of all listeners whose host and path may fit a request.
    fn candidates<'a>(&'a self, input: &'a MatchInput<'a>) -> impl Iterator<Item = &'a Candidate> {
        let listeners = host_keys(input.host).filter_map(|key| self.listeners.get(key));
        listeners
            .chain([&self.detached])
            .flat_map(|it| host_keys(input.host).filter_map(|key| it.hosts.get(key)))
            .flat_map(|index| index.all(&input.path.folded))
    }

    /// Fails if `found` would take one reading of a request from a protected rule or a reservation.
    fn check_bypass(
        &self,
        listener: &Listener,
        found: &Candidate,
        search: Search<'_>,
    ) -> Result<(), Unmatched> {
        let Search { input, apis, .. } = search;
        let exemptions =
            LazyCell::new(|| Exemptions::find(self.candidates(input), found, input, apis));
        let lenient = Search {
            selected: Some(found),
            is_exempt_from: &|it| exemptions.is_exempt_from(it),
            ..search
        };
        match self.find_permitted(listener, lenient) {
            Some(other) if other.rule.route.is_reserved => Err(reserved(other)),
            Some(other) if lenient.is_other_api(other, found) => Err(ambiguous(other)),
            _ => self
                .find_guard(listener, found, lenient)
                .map_or(Ok(()), |it| Err(reserved(it))),
        }
    }

    /// Fails if a backend may read the request as one of another API, whose plans it would bypass.
    fn check_other_readings(
        &self,
        listener: &Listener,
        found: &Candidate,
        search: Search<'_>,
    ) -> Result<(), Unmatched> {
        let check_bypass =
            |input: &MatchInput<'_>| self.check_bypass(listener, found, Search { input, ..search });
        let (parts, host) = (search.input.parts, search.input.host);
        let overrides = method_overrides(parts).ok_or_else(|| ambiguous(found))?;
        let check_overrides = |path: &str| {
            overrides.iter().try_for_each(|method| {
                check_bypass(&MatchInput {
                    method,
                    ..MatchInput::new(parts, host, path)
                })
            })
        };
        check_overrides(parts.uri.path())?;
        for path in alternative_interpretations(parts.uri.path()) {
            check_overrides(&path)?;
            let input = &MatchInput::new(parts, host, &path);
            let other = self.find_permitted(listener, Search { input, ..search });
            match other.filter(|it| it.rule.api != RuleApi::Keyless) {
                Some(other) if other.rule.api != found.rule.api => return Err(ambiguous(other)),
                None if found.rule.api != RuleApi::Keyless => return Err(ambiguous(found)),
                _ => check_bypass(input)?,
            }
        }
        for path in path_overrides(parts).ok_or_else(|| ambiguous(found))? {
            check_bypass(&MatchInput::new(parts, host, &path))?;
            check_overrides(&path)?;
        }
        Ok(())
    }

    /// Returns a protected match that is not on `listener`, and would win the request from `found` if they shared a listener.
    fn find_guard(
        &self,
        listener: &Listener,
        found: &Candidate,
        search: Search<'_>,
    ) -> Option<&Candidate> {
        if found.rule.only_redirects_to_https {
            return None;
        }
        let (host, apis) = (search.input.host, search.apis);
        let listeners = || host_keys(host).filter_map(|key| self.listeners.get(key));
        let mut guards = listeners()
            .skip(1)
            .chain([&self.detached])
            .flat_map(|other| {
                let bound = other.find(search, |rule| protects(rule, apis));
                let unbound = other.find(search, |rule| search.fails_closed(rule));
                bound
                    .into_iter()
                    .chain(unbound)
                    .map(move |guard| (other, guard))
            });
        guards.find_map(|(other, guard)| {
            if guard.rule.api == found.rule.api || listener.host_len(guard, host).is_some() {
                return None;
            }
            // A listener that may not take the request from a wider one cannot block it either.
            if let Some(namespace) = &other.namespace
                && protects(&found.rule, apis)
                && !shares_with(&found.rule, namespace, apis)
                && listeners()
                    .skip_while(|it| !Arc::ptr_eq(it, other))
                    .skip(1)
                    .any(|wider| wider.host_len(found, host).is_some())
            {
                return None;
            }
            // A rule that is on both listeners gains no precedence from the host of the more specific one.
            let found_host = other
                .host_len(found, host)
                .or_else(|| listeners().find_map(|it| it.host_len(found, host)));
            let precedes =
                (found_host, &found.precedence) > (other.host_len(guard, host), &guard.precedence);
            // Nor may a rule without an API win by the host of a listener that has replaced the guard's.
            let is_specific =
                !Arc::ptr_eq(other, &self.detached) || found.precedence >= guard.precedence;
            let is_permitted = protects(&found.rule, apis)
                || (is_specific && shares_with(&guard.rule, &found.rule.route.namespace, apis));
            (!(precedes && is_permitted && search.accepts(found))).then_some(guard)
        })
    }

    /// Returns the best match that has the consent of the best protected one, which may be that one itself.
    fn find_permitted<'p>(
        &'p self,
        listener: &'p Listener,
        search: Search<'_>,
    ) -> Option<&'p Candidate> {
        let apis = search.apis;
        if let Some(namespace) = &listener.namespace
            && let Some(protected) = self.find_on_wider_listeners(namespace, search)
        {
            return Some(protected);
        }
        let best = listener.find(search, |_| true)?;
        if protects(&best.rule, apis) {
            return Some(best);
        }
        let protected = listener
            .find(search, |rule| protects(rule, apis))
            // A rule that has just lost its consent has no reservation yet.
            .or_else(|| listener.find(search, |rule| matches!(rule.api, RuleApi::Named(_))));
        let Some(protected) = protected else {
            return Some(best);
        };
        let is_permitted =
            |rule: &CompiledRule| shares_with(&protected.rule, &rule.route.namespace, apis);
        match search.selected {
            // The search has accepted the reservation because it holds the selected rule back.
            Some(_) if protected.rule.route.is_reserved => Some(protected),
            _ if is_permitted(&best.rule) => Some(best),
            None => listener.find(search, is_permitted),
            // The consent to another rule does not justify the selected one.
            Some(selected) => listener.find(search, |rule| {
                ptr::eq(rule, &raw const *protected.rule)
                    || search.fails_closed(rule)
                    || (ptr::eq(rule, &raw const *selected.rule) && is_permitted(rule))
            }),
        }
    }

    /// Returns the protected match whose request a more specific listener of `namespace` may not take.
    fn find_on_wider_listeners(&self, namespace: &str, search: Search<'_>) -> Option<&Candidate> {
        let Search { input, apis, .. } = search;
        let listeners = host_keys(input.host).filter_map(|key| self.listeners.get(key));
        for listener in listeners.skip(1) {
            let found = listener
                .find(search, |rule| protects(rule, apis))
                .filter(|it| !shares_with(&it.rule, namespace, apis));
            if found.is_some() || listener.namespace.is_none() {
                return found;
            }
        }
        None
    }
}

fn ambiguous(protected: &Candidate) -> Unmatched {
    Unmatched::Ambiguous(Arc::clone(protected.rule.action.label()))
}

fn reserved(protected: &Candidate) -> Unmatched {
    Unmatched::Reserved(Arc::clone(protected.rule.action.label()))
}

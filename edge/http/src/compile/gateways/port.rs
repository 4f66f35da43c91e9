//! Selects the rule for a request on one port of a Gateway.
//!
//! A rule bound to an API is *protected*: another namespace gets none of its requests without that API's consent, however
//! specific its match or its listener is. They stay protected when its own listener is removed, or no longer gets them.

use std::{cell::LazyCell, collections::HashMap, sync::Arc};

use ahash::RandomState;
use tidegate_model::gateway::{Port, host_key, host_keys};
use tidegate_policy::alternative_interpretations;

use super::{
    consent::{protects, shares_with},
    exemption::Exemptions,
    host_index::HostIndex,
    matcher::{Comparison, MatchInput},
    method_override::method_overrides,
    path_override::path_overrides,
    route::{Candidate, CompiledRule, RuleApi},
};
use crate::compile::CompiledSnapshot;

/// Values by `host_key`. A copy shares those that it does not edit.
type ByHost<T> = HashMap<Arc<str>, Arc<T>, RandomState>;

/// Why no rule serves a request.
#[derive(Debug)]
pub(crate) enum Unmatched {
    NotFound,
    /// Its TLS session belongs to another listener.
    Misdirected,
    /// A backend may read it as a request of another API. This is the label of the rule that names an API.
    Ambiguous(Arc<str>),
}

/// One search for the match of a request.
#[derive(Clone, Copy)]
struct Search<'a> {
    input: &'a MatchInput<'a>,
    apis: &'a CompiledSnapshot,
    /// The match that the standard selects, in a search for a protected rule that the request would bypass through it.
    selected: Option<&'a Candidate>,
    /// Whether a reserved match leaves the request to `selected`.
    is_exempt_from: &'a dyn Fn(&Candidate) -> bool,
}

impl Search<'_> {
    fn accepts(&self, candidate: &Candidate) -> bool {
        let is_reserved = candidate.rule.route.is_reserved;
        if is_reserved && !self.is_held_back_by(candidate) {
            return false;
        }
        let comparison = match self.selected {
            None => Comparison::Standard,
            // Matches that exclude each other, such as `/a` and `/A`, are meant to differ. They need no consent, so neither may
            // block the other.
            Some(selected)
                if self.is_other_api(candidate, selected)
                    && !candidate.matcher.excludes(&selected.matcher, self.input) =>
            {
                Comparison::Lenient
            }
            Some(_) => Comparison::Strict,
        };
        candidate.matcher.accepts(self.input, comparison)
            && !(is_reserved && (self.is_exempt_from)(candidate))
    }

    /// The rule of a deleted route is never selected. It only keeps its requests from other namespaces.
    fn is_held_back_by(&self, reserved: &Candidate) -> bool {
        self.selected.is_some_and(|it| {
            let namespace = &it.rule.route.namespace;
            protects(&reserved.rule, self.apis)
                && !shares_with(&reserved.rule, namespace, self.apis)
        })
    }

    fn is_other_api(&self, candidate: &Candidate, selected: &Candidate) -> bool {
        candidate.rule.api != selected.rule.api && protects(&candidate.rule, self.apis)
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    Attach,
    Detach,
}

#[derive(Clone, Debug)]
pub(crate) struct CompiledPort {
    listeners: ByHost<Listener>,
    /// The rules that name an API, and whose listener does not exist or lacks their host. They serve nothing.
    detached: Arc<Listener>,
    /// The number of entries in its indexes whose rule names an API.
    protected: usize,
}

#[derive(Clone, Debug, Default)]
struct Listener {
    /// Its owner, unless that is the Gateway's.
    namespace: Option<String>,
    hosts: ByHost<HostIndex>,
}

impl CompiledPort {
    pub(super) fn new(spec: &Port) -> Self {
        let listeners = spec.listeners.iter().map(|it| {
            let listener = Listener {
                namespace: it.namespace.clone(),
                hosts: HashMap::default(),
            };
            (Arc::from(host_key(it.host.as_deref())), Arc::new(listener))
        });
        Self {
            listeners: listeners.collect(),
            detached: Arc::default(),
            protected: 0,
        }
    }

    /// Adds or removes matches. `host` is a host key, and so is `listener` if that exists.
    pub(super) fn edit(
        &mut self,
        edit: Edit,
        listener: Option<&str>,
        host: &str,
        candidates: &[Arc<Candidate>],
    ) {
        let mut changed = 0;
        if let Some(listener) = listener.and_then(|key| self.listeners.get_mut(key)) {
            changed += Arc::make_mut(listener).edit(edit, host, candidates.iter());
        }
        if !host_keys(host).any(|key| Some(key) == listener) {
            let named = candidates
                .iter()
                .filter(|it| it.rule.api != RuleApi::Keyless);
            changed += Arc::make_mut(&mut self.detached).edit(edit, host, named);
        }
        match edit {
            Edit::Attach => self.protected += changed,
            Edit::Detach => self.protected -= changed,
        }
    }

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
        };
        let found = match self.protected {
            0 => listener.find(search, |_| true).ok_or(Unmatched::NotFound)?,
            _ => self.find_unambiguous(listener, search)?,
        };
        Ok((&*found.rule, found.matcher.path.prefix_len()))
    }

    fn listener(&self, host: &str) -> Option<&Arc<Listener>> {
        host_keys(host).find_map(|key| self.listeners.get(key))
    }

    /// Returns the matches of all listeners whose host and path may fit a request.
    fn candidates<'a>(&'a self, input: &'a MatchInput<'a>) -> impl Iterator<Item = &'a Candidate> {
        let listeners = host_keys(input.host).filter_map(|key| self.listeners.get(key));
        listeners
            .chain([&self.detached])
            .flat_map(|it| host_keys(input.host).filter_map(|key| it.hosts.get(key)))
            .flat_map(|index| index.all(&input.path.folded))
    }

    /// Fails if a backend may read the request as one of another API, whose plans it would bypass.
    fn find_unambiguous<'p>(
        &'p self,
        listener: &'p Listener,
        search: Search<'_>,
    ) -> Result<&'p Candidate, Unmatched> {
        let found = self
            .find_permitted(listener, search)
            .ok_or(Unmatched::NotFound)?;
        let ambiguous = |it: &Candidate| Unmatched::Ambiguous(Arc::clone(it.rule.action.label()));
        let check_bypass = |input: &MatchInput<'_>| {
            let exemptions = LazyCell::new(|| {
                Exemptions::find(self.candidates(input), found, input, search.apis)
            });
            let lenient = Search {
                input,
                apis: search.apis,
                selected: Some(found),
                is_exempt_from: &|reserved| exemptions.apply_to(reserved),
            };
            match self.find_permitted(listener, lenient) {
                Some(other) if other.rule.route.is_reserved => Err(Unmatched::NotFound),
                Some(other) if lenient.is_other_api(other, found) => Err(ambiguous(other)),
                _ if self.is_guarded(listener, found, lenient) => Err(Unmatched::NotFound),
                _ => Ok(()),
            }
        };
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
        check_bypass(search.input)?;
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
        Ok(found)
    }

    /// Whether a protected rule that is not on `listener` would win the request from `found` if they shared a listener.
    fn is_guarded(&self, listener: &Listener, found: &Candidate, search: Search<'_>) -> bool {
        let (host, apis) = (search.input.host, search.apis);
        let listeners = || host_keys(host).filter_map(|key| self.listeners.get(key));
        let mut others = listeners().skip(1).chain([&self.detached]);
        !found.rule.only_redirects_to_https
            && others.any(|other| {
                let Some(guard) = other.find(search, |rule| protects(rule, apis)) else {
                    return false;
                };
                if guard.rule.api == found.rule.api || listener.host_len(guard, host).is_some() {
                    return false;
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
                    return false;
                }
                // A rule that is on both listeners gains no precedence from the host of the more specific one.
                let found_host = other
                    .host_len(found, host)
                    .or_else(|| listeners().find_map(|it| it.host_len(found, host)));
                let precedes = (found_host, &found.precedence)
                    > (other.host_len(guard, host), &guard.precedence);
                // Nor may a rule without an API win by the host of a listener that has replaced the guard's.
                let is_specific =
                    !Arc::ptr_eq(other, &self.detached) || found.precedence >= guard.precedence;
                let is_permitted = protects(&found.rule, apis)
                    || (is_specific && shares_with(&guard.rule, &found.rule.route.namespace, apis));
                !(precedes && is_permitted && search.accepts(found))
            })
    }

    /// Returns the best match, or the protected one whose request it may not take.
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
        listener
            .find(search, |rule| protects(rule, apis))
            // A rule that has just lost its consent has no reservation yet.
            .or_else(|| listener.find(search, |rule| matches!(rule.api, RuleApi::Named(_))))
            .filter(|it| !shares_with(&it.rule, &best.rule.route.namespace, apis))
            .or(Some(best))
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

impl Listener {
    /// Returns the number of added or removed matches whose rule names an API.
    fn edit<'c>(
        &mut self,
        edit: Edit,
        host: &str,
        candidates: impl Iterator<Item = &'c Arc<Candidate>>,
    ) -> usize {
        let index = Arc::make_mut(self.hosts.entry(host.into()).or_default());
        let mut changed = 0;
        for candidate in candidates {
            let is_changed = match edit {
                Edit::Attach => index.insert(candidate),
                Edit::Detach => index.remove(candidate),
            };
            changed += usize::from(is_changed && candidate.rule.api != RuleApi::Keyless);
        }
        if index.is_empty() {
            self.hosts.remove(host);
        }
        changed
    }

    /// Returns the length of the most specific key of `host` under which it has a match.
    fn host_len(&self, candidate: &Candidate, host: &str) -> Option<usize> {
        host_keys(host)
            .find(|&key| self.hosts.get(key).is_some_and(|it| it.contains(candidate)))
            .map(str::len)
    }

    /// Returns the best match among the rules that are `eligible`.
    fn find(
        &self,
        search: Search<'_>,
        eligible: impl Fn(&CompiledRule) -> bool,
    ) -> Option<&Candidate> {
        host_keys(search.input.host).find_map(|key| {
            let index = self.hosts.get(key)?;
            index.find(&search.input.path.folded, |it| {
                eligible(&it.rule) && search.accepts(it)
            })
        })
    }
}

//! Selects the rule for a request on one port of a Gateway.
//!
//! A rule bound to an API is *protected*: another namespace gets none of its requests without that API's consent, however
//! specific its match or its listener is.

use std::{collections::HashMap, sync::Arc};

use ahash::RandomState;
use tidegate_model::gateway::{Port, host_key, host_keys};
use tidegate_policy::alternative_interpretations;

use super::{
    host_index::HostIndex,
    matcher::MatchInput,
    route::{Candidate, CompiledRule, RuleApi},
};
use crate::compile::CompiledSnapshot;

/// Values by `host_key`. A copy shares those that it does not edit.
type ByHost<T> = HashMap<Arc<str>, Arc<T>, RandomState>;

/// Why no rule serves a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unmatched {
    NotFound,
    /// Its TLS session belongs to another listener.
    Misdirected,
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    Attach,
    Detach,
}

#[derive(Clone, Debug)]
pub(crate) struct CompiledPort {
    listeners: ByHost<Listener>,
    /// The number of entries in its indexes whose rule names an API.
    protected: usize,
}

#[derive(Clone, Debug)]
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
            protected: 0,
        }
    }

    /// Adds or removes matches. `listener` and `host` are host keys.
    pub(super) fn edit(
        &mut self,
        edit: Edit,
        listener: &str,
        host: &str,
        candidates: &[Arc<Candidate>],
    ) {
        let Some(listener) = self.listeners.get_mut(listener).map(Arc::make_mut) else {
            return;
        };
        let index = Arc::make_mut(listener.hosts.entry(host.into()).or_default());
        for candidate in candidates {
            let is_protected = candidate.rule.api != RuleApi::Keyless;
            match edit {
                Edit::Attach => {
                    self.protected += usize::from(index.insert(candidate) && is_protected)
                }
                Edit::Detach => {
                    self.protected -= usize::from(index.remove(candidate) && is_protected)
                }
            }
        }
        if index.is_empty() {
            listener.hosts.remove(host);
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
        let found = match self.protected {
            0 => listener.find(input, |_| true),
            _ => self.find_unambiguous(listener, input, apis),
        };
        let found = found.ok_or(Unmatched::NotFound)?;
        Ok((&*found.rule, found.matcher.prefix_len()))
    }

    fn listener(&self, host: &str) -> Option<&Arc<Listener>> {
        host_keys(host).find_map(|key| self.listeners.get(key))
    }

    /// Finds nothing if a backend may read the path as one of another API, whose plans the request would bypass.
    fn find_unambiguous<'p>(
        &'p self,
        listener: &'p Listener,
        input: &MatchInput<'_>,
        apis: &CompiledSnapshot,
    ) -> Option<&'p Candidate> {
        let found = self.find_permitted(listener, input, apis)?;
        let others = alternative_interpretations(input.parts.uri.path());
        let is_unambiguous = others.iter().all(|path| {
            let input = MatchInput::new(input.parts, input.host, path);
            match self.find_permitted(listener, &input, apis) {
                Some(other) => other.rule.api == found.rule.api,
                None => found.rule.api == RuleApi::Keyless,
            }
        });
        is_unambiguous.then_some(found)
    }

    /// Returns the best match, or the protected one whose request it may not take.
    fn find_permitted<'p>(
        &'p self,
        listener: &'p Listener,
        input: &MatchInput<'_>,
        apis: &CompiledSnapshot,
    ) -> Option<&'p Candidate> {
        if let Some(namespace) = &listener.namespace
            && let Some(protected) = self.find_on_wider_listeners(namespace, input, apis)
        {
            return Some(protected);
        }
        let best = listener.find(input, |_| true)?;
        if protects(&best.rule, apis) {
            return Some(best);
        }
        listener
            .find(input, |rule| protects(rule, apis))
            .filter(|it| !shares_with(&it.rule, &best.rule.route.namespace, apis))
            .or(Some(best))
    }

    /// Returns the protected match whose request a more specific listener of `namespace` may not take.
    fn find_on_wider_listeners(
        &self,
        namespace: &str,
        input: &MatchInput<'_>,
        apis: &CompiledSnapshot,
    ) -> Option<&Candidate> {
        let listeners = host_keys(input.host).filter_map(|key| self.listeners.get(key));
        for listener in listeners.skip(1) {
            let found = listener
                .find(input, |rule| protects(rule, apis))
                .filter(|it| !shares_with(&it.rule, namespace, apis));
            if found.is_some() || listener.namespace.is_none() {
                return found;
            }
        }
        None
    }
}

impl Listener {
    /// Returns the best match among the rules that are `eligible`.
    fn find(
        &self,
        input: &MatchInput<'_>,
        eligible: impl Fn(&CompiledRule) -> bool,
    ) -> Option<&Candidate> {
        host_keys(input.host).find_map(|key| {
            let index = self.hosts.get(key)?;
            index.find(&input.path_key, |it| {
                eligible(&it.rule) && it.matcher.accepts(input)
            })
        })
    }
}

/// Whether a rule keeps its requests from other namespaces. It does so while its API is stopped, but not if that API denies it.
fn protects(rule: &CompiledRule, apis: &CompiledSnapshot) -> bool {
    matches!(rule.api, RuleApi::Named(_))
        && consent(rule, &rule.route.namespace, apis) != Some(false)
}

/// Whether `namespace` may take requests of a protected rule.
fn shares_with(rule: &CompiledRule, namespace: &str, apis: &CompiledSnapshot) -> bool {
    *rule.route.namespace == *namespace || consent(rule, namespace, apis) == Some(true)
}

/// Whether the API that a rule names consents to `namespace`; `None` if this edge does not have that API.
fn consent(rule: &CompiledRule, namespace: &str, apis: &CompiledSnapshot) -> Option<bool> {
    let RuleApi::Named(id) = &rule.api else {
        return None;
    };
    Some(
        apis.find(id.as_str())?
            .api
            .consents_to(&rule.route.tag, namespace),
    )
}

//! The matches of one listener, by host.

use std::{collections::HashMap, sync::Arc};

use ahash::RandomState;
use tidegate_model::gateway::host_keys;

use super::{
    host_index::HostIndex,
    route::{Candidate, CompiledRule, RuleApi},
    search::Search,
};

/// Values by `host_key`. A copy shares those that it does not edit.
pub(super) type ByHost<T> = HashMap<Arc<str>, Arc<T>, RandomState>;

#[derive(Clone, Copy, Debug)]
pub(super) enum Edit {
    Attach,
    Detach,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Listener {
    /// Its owner, unless that is the Gateway's.
    pub(super) namespace: Option<String>,
    pub(super) hosts: ByHost<HostIndex>,
}

impl Listener {
    /// Returns the number of added or removed matches whose rule names an API.
    pub(super) fn edit<'c>(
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
    pub(super) fn host_len(&self, candidate: &Candidate, host: &str) -> Option<usize> {
        host_keys(host)
            .find(|&key| self.hosts.get(key).is_some_and(|it| it.contains(candidate)))
            .map(str::len)
    }

    /// Returns the best match among the rules that are `eligible`.
    pub(super) fn find(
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

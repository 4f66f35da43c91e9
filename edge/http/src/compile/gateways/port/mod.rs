//! Selects the rule for a request on one port of a Gateway.

mod protection;

use std::{collections::HashMap, sync::Arc};

use tidegate_model::gateway::{Port, host_key, host_keys};

use super::{
    listener::{ByHost, Edit, Listener},
    matcher::MatchInput,
    route::{Candidate, CompiledRule, RuleApi},
    search::Search,
};
use crate::compile::CompiledSnapshot;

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

#[derive(Clone, Debug)]
pub(crate) struct CompiledPort {
    listeners: ByHost<Listener>,
    /// The rules that name an API, and whose listener does not exist, has left the port or lacks their host. They serve nothing.
    detached: Arc<Listener>,
    /// The number of entries in its indexes whose rule names an API.
    protected: usize,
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
    pub(super) fn edit<'c>(
        &mut self,
        edit: Edit,
        listener: Option<&str>,
        host: &str,
        candidates: impl Iterator<Item = &'c Arc<Candidate>> + Clone,
    ) {
        let mut changed = 0;
        if let Some(listener) = listener.and_then(|key| self.listeners.get_mut(key)) {
            changed += Arc::make_mut(listener).edit(edit, host, candidates.clone());
        }
        if !host_keys(host).any(|key| Some(key) == listener) {
            let named = candidates.filter(|it| it.rule.api != RuleApi::Keyless);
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
}

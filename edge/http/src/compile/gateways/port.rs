//! The listeners of one port of a Gateway, with their matches.

use std::{collections::HashMap, sync::Arc};

use tidegate_model::gateway::{Port, host_key, host_keys};

use super::{
    listener::{ByHost, Edit, Listener},
    route::{Candidate, RuleApi},
};

#[derive(Clone, Debug)]
pub(crate) struct CompiledPort {
    pub(super) listeners: ByHost<Listener>,
    /// The rules that name an API, and whose listener does not exist, has left the port or lacks their host. They serve nothing.
    pub(super) detached: Arc<Listener>,
    /// The number of entries in its indexes whose rule names an API.
    pub(super) protected: usize,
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
}

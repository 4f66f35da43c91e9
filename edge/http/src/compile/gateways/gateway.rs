//! One Gateway with the Routes that are attached to it.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use tidegate_edge_core::data_plane::LoadedGateway;
use tidegate_model::gateway::host_key;

use super::{listener::Edit, port::CompiledPort, route::Attachment};
use crate::compile::ServedApi;

#[derive(Clone, Debug)]
pub(crate) struct CompiledGateway {
    pub(super) source: Arc<LoadedGateway>,
    /// The API of the rules that name none.
    pub(super) keyless: Arc<ServedApi>,
    /// By public port.
    ports: BTreeMap<u16, CompiledPort>,
    /// The port and the host key of each listener, by its name.
    listeners: Arc<HashMap<String, (u16, String)>>,
}

impl CompiledGateway {
    /// Returns a Gateway without Routes.
    pub(super) fn new(source: &Arc<LoadedGateway>, keyless: Arc<ServedApi>) -> Self {
        let (mut ports, mut listeners) = (BTreeMap::new(), HashMap::new());
        for port in &source.spec.ports {
            ports.insert(port.port, CompiledPort::new(port));
            for listener in &port.listeners {
                let key = host_key(listener.host.as_deref()).to_owned();
                listeners.insert(listener.name.clone(), (port.port, key));
            }
        }
        Self {
            source: Arc::clone(source),
            keyless,
            ports,
            listeners: Arc::new(listeners),
        }
    }

    pub(crate) fn port(&self, public: u16) -> Option<&CompiledPort> {
        self.ports.get(&public)
    }

    pub(crate) fn keyless_id(&self) -> &str {
        self.keyless.api.id.as_str()
    }

    /// Adds or removes a Route. Its protected rules also guard the ports that its listeners have left.
    pub(super) fn edit(&mut self, edit: Edit, route: &Attachment) {
        let is_reserved = route
            .candidates
            .first()
            .is_some_and(|it| it.rule.route.is_reserved);
        for listener in &route.listeners {
            let known = self.listeners.get(&*listener.name);
            // A listener that does not exist may have been renamed on any port. A reservation needs only the ports that it had.
            let guards_all = known.is_none() && (!is_reserved || listener.ports.is_empty());
            let candidates = route.candidates.iter().filter(|it| {
                let scope = it.rule.scope.as_ref();
                scope.is_none_or(|scope| scope.has_listener(&listener.name))
            });
            for (number, port) in &mut self.ports {
                let key = known.filter(|it| it.0 == *number).map(|it| it.1.as_str());
                if key.is_some() || guards_all || listener.ports.contains(number) {
                    let hosts = listener.hosts.iter().map(|it| host_key(Some(it.as_str())));
                    let own_host = listener.hosts.is_empty().then_some(key.unwrap_or_default());
                    // Such a Route was published while its listener had every host.
                    let former =
                        (listener.hosts.is_empty() && !listener.ports.is_empty()).then_some("");
                    for host in hosts.chain(own_host).chain(former) {
                        port.edit(edit, key, host, candidates.clone());
                    }
                }
            }
        }
    }
}

//! One Gateway with the Routes that are attached to it.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use tidegate_edge_core::data_plane::LoadedGateway;
use tidegate_model::gateway::host_key;

use super::{
    port::{CompiledPort, Edit},
    route::Attachment,
};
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

    /// Adds or removes a Route. The port of a listener that does not exist is unknown, so its protected rules guard all ports.
    pub(super) fn edit(&mut self, edit: Edit, route: &Attachment) {
        for listener in &route.listeners {
            let known = self.listeners.get(&*listener.name);
            let key = known.map(|it| it.1.as_str());
            let numbers = known.map_or(0..=u16::MAX, |it| it.0..=it.0);
            let own_host = listener.hosts.is_empty().then_some(key.unwrap_or_default());
            for (_, port) in self.ports.range_mut(numbers) {
                let hosts = listener.hosts.iter().map(|it| host_key(Some(it.as_str())));
                for host in hosts.chain(own_host) {
                    port.edit(edit, key, host, &route.candidates);
                }
            }
        }
    }
}

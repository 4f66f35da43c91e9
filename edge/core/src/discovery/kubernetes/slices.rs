//! The ready endpoints of EndpointSlices (`discovery.k8s.io/v1`).

use std::collections::BTreeMap;

use k8s_openapi::api::discovery::v1::{Endpoint, EndpointPort, EndpointSlice};
use kube::ResourceExt as _;

use crate::discovery::{INSTANCES_MAX, Instance, provider::DiscoveryError};

/// All slices of a service.
#[derive(Debug)]
pub(super) struct Slices {
    port: Option<Box<str>>,
    by_name: BTreeMap<String, Vec<Instance>>,
}

impl Slices {
    pub(super) fn new(port: Option<Box<str>>) -> Self {
        Self {
            port,
            by_name: BTreeMap::new(),
        }
    }

    /// Inserts or replaces a slice by name.
    pub(super) fn put(&mut self, slice: EndpointSlice) -> Result<(), DiscoveryError> {
        let port = select_port(
            slice.ports.as_deref().unwrap_or_default(),
            self.port.as_deref(),
        )?;
        let ready = port.into_iter().flat_map(|port| {
            let endpoints = slice.endpoints.iter();
            endpoints.filter_map(move |endpoint| instance(endpoint, port))
        });
        let ready = ready.take(INSTANCES_MAX).collect();
        self.by_name
            .insert(slice.metadata.name.unwrap_or_default(), ready);
        Ok(())
    }

    pub(super) fn remove(&mut self, slice: &EndpointSlice) {
        self.by_name.remove(&slice.name_any());
    }

    /// Returns the ready endpoints, deduplicated: one that moves between slices may briefly appear
    /// in both.
    pub(super) fn instances(&self) -> Vec<Instance> {
        let mut all: Vec<Instance> = self.by_name.values().flatten().cloned().collect();
        all.sort();
        all.dedup_by(|one, other| one.id == other.id);
        all
    }
}

/// Returns the TCP port whose name or number is `selector`, or the only port if there is no
/// selector. A slice's ports are not in the order of the Service, so the first one cannot be a
/// default.
fn select_port(
    ports: &[EndpointPort],
    selector: Option<&str>,
) -> Result<Option<u16>, DiscoveryError> {
    let ports: Vec<(&str, u16)> = ports
        .iter()
        .filter(|port| port.protocol.as_deref().is_none_or(|it| it == "TCP"))
        .filter_map(|port| {
            let number = u16::try_from(port.port?)
                .ok()
                .filter(|number| *number > 0)?;
            Some((port.name.as_deref().unwrap_or_default(), number))
        })
        .collect();
    if selector.is_none() && ports.len() > 1 {
        let mut listed: Vec<String> = ports
            .iter()
            .map(|(name, number)| format!("{name} ({number})"))
            .collect();
        listed.sort();
        return Err(DiscoveryError::AmbiguousPort(listed.join(", ")));
    }
    let found = ports.into_iter().find(|(name, number)| {
        selector.is_none_or(|selector| *name == selector || selector.parse() == Ok(*number))
    });
    Ok(found.map(|(_, number)| number))
}

/// Only the first address is used: the others belong to the same pod. Unknown readiness counts as
/// ready.
fn instance(endpoint: &Endpoint, port: u16) -> Option<Instance> {
    let conditions = endpoint.conditions.as_ref();
    if conditions.and_then(|conditions| conditions.ready) == Some(false) {
        return None;
    }
    let address = endpoint.addresses.first()?;
    let zone = endpoint.zone.as_ref().map(|zone| zone.as_str().into());
    Some(Instance {
        tags: zone.into_iter().collect(),
        ..Instance::new(&format!("{address}-{port}"), address, port)
    })
}

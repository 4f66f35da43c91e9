//! The serving endpoints of EndpointSlices (`discovery.k8s.io/v1`).

use std::collections::{BTreeMap, BTreeSet, HashMap};

use k8s_openapi::api::discovery::v1::{Endpoint, EndpointPort, EndpointSlice};
use kube::ResourceExt as _;

use crate::discovery::{
    INSTANCES_MAX, Instance, instance::PRIORITY_LAST, provider::DiscoveryError,
};

/// The label that names the service of a slice.
pub(super) const SERVICE_LABEL: &str = "kubernetes.io/service-name";

/// All slices of a namespace.
#[derive(Debug, Default)]
pub(super) struct Slices {
    services: HashMap<String, Service>,
    /// The service of each slice, whose label may change.
    owners: HashMap<String, String>,
    changes: u64,
}

#[derive(Debug, Default)]
struct Service {
    /// Boxed, because most services have one slice, and the map reserves room for eleven.
    slices: BTreeMap<String, Box<Slice>>,
    version: u64,
}

/// The few fields of a slice that are kept: most services of a namespace belong to no API.
#[derive(Debug)]
struct Slice {
    ports: Vec<EndpointPort>,
    endpoints: Box<[ServingEndpoint]>,
}

#[derive(Debug)]
struct ServingEndpoint {
    address: Box<str>,
    zone: Option<Box<str>>,
    is_terminating: bool,
}

impl Slices {
    /// Returns an empty set that repeats none of this one's versions.
    pub(super) fn successor(&self) -> Self {
        Self {
            changes: self.changes,
            ..Self::default()
        }
    }

    /// Inserts or replaces a slice by name.
    pub(super) fn put(&mut self, slice: &EndpointSlice) {
        self.remove(slice);
        let Some(owner) = slice.labels().get(SERVICE_LABEL) else {
            return;
        };
        let serving = slice.endpoints.iter().filter_map(ServingEndpoint::of);
        let kept = Slice {
            ports: slice.ports.clone().unwrap_or_default(),
            endpoints: serving.take(INSTANCES_MAX).collect(),
        };
        let service = self.services.entry(owner.clone()).or_default();
        service.slices.insert(slice.name_any(), Box::new(kept));
        service.version = self.changes;
        self.owners.insert(slice.name_any(), owner.clone());
    }

    pub(super) fn remove(&mut self, slice: &EndpointSlice) {
        self.changes += 1;
        let name = slice.name_any();
        if let Some(owner) = self.owners.remove(&name)
            && let Some(service) = self.services.get_mut(&owner)
        {
            service.slices.remove(&name);
            service.version = self.changes;
            if service.slices.is_empty() {
                self.services.remove(&owner);
            }
        }
    }

    pub(super) fn count(&self) -> usize {
        self.owners.len()
    }

    /// Returns a number that changes with the slices of `service`.
    pub(super) fn version(&self, service: &str) -> u64 {
        self.services.get(service).map_or(0, |it| it.version)
    }

    /// Returns the endpoints of `service`, deduplicated: one that moves between slices may briefly appear
    /// in both.
    pub(super) fn instances(
        &self,
        service: &str,
        port: Option<&str>,
    ) -> Result<Vec<Instance>, DiscoveryError> {
        let mut all: Vec<Instance> = Vec::new();
        let service = self.services.get(service).into_iter();
        let slices = Vec::from_iter(service.flat_map(|it| it.slices.values()));
        let mut has_port = false;
        for slice in &slices {
            if let Some(port) = select_port(&slice.ports, port)? {
                has_port = true;
                all.extend(slice.endpoints.iter().map(|it| it.instance(port)));
            }
        }
        if !has_port {
            let others = port_list(slices.iter().flat_map(|it| tcp_ports(&it.ports)));
            if !others.is_empty() {
                return Err(DiscoveryError::UnknownPort(others));
            }
        }
        all.sort();
        all.dedup_by(|one, other| one.id == other.id);
        Ok(all)
    }
}

/// Returns the TCP port whose name or number is `selector`, or the only port if there is no
/// selector. A slice's ports are not in the order of the Service, so the first one cannot be a
/// default.
fn select_port(
    ports: &[EndpointPort],
    selector: Option<&str>,
) -> Result<Option<u16>, DiscoveryError> {
    if selector.is_none() && tcp_ports(ports).count() > 1 {
        return Err(DiscoveryError::AmbiguousPort(port_list(tcp_ports(ports))));
    }
    let found = tcp_ports(ports).find(|(name, number)| {
        selector.is_none_or(|selector| *name == selector || selector.parse() == Ok(*number))
    });
    Ok(found.map(|(_, number)| number))
}

fn tcp_ports(ports: &[EndpointPort]) -> impl Iterator<Item = (&str, u16)> {
    ports
        .iter()
        .filter(|port| port.protocol.as_deref().is_none_or(|it| it == "TCP"))
        .filter_map(|port| {
            let number = u16::try_from(port.port?)
                .ok()
                .filter(|number| *number > 0)?;
            Some((port.name.as_deref().unwrap_or_default(), number))
        })
}

fn port_list<'a>(ports: impl Iterator<Item = (&'a str, u16)>) -> String {
    let texts = ports.map(|(name, number)| match name {
        "" => number.to_string(),
        _ => format!("{name} ({number})"),
    });
    Vec::from_iter(texts.collect::<BTreeSet<_>>()).join(", ")
}

impl ServingEndpoint {
    /// Only the first address is used: the others belong to the same pod. An unknown `ready` or `serving` counts as true.
    fn of(endpoint: &Endpoint) -> Option<Self> {
        let conditions = endpoint.conditions.clone().unwrap_or_default();
        let is_terminating = conditions.terminating == Some(true);
        let is_draining = is_terminating && conditions.serving != Some(false);
        if conditions.ready == Some(false) && !is_draining {
            return None;
        }
        Some(Self {
            address: endpoint.addresses.first()?.as_str().into(),
            zone: endpoint.zone.as_deref().map(Into::into),
            is_terminating,
        })
    }

    fn instance(&self, port: u16) -> Instance {
        let address = &self.address;
        Instance {
            tags: self.zone.iter().cloned().collect(),
            priority: if self.is_terminating {
                PRIORITY_LAST
            } else {
                0
            },
            ..Instance::new(&format!("{address}-{port}"), address, port)
        }
    }
}

//! The serving endpoints of EndpointSlices (`discovery.k8s.io/v1`).

use std::collections::{BTreeMap, HashMap};

use k8s_openapi::api::discovery::v1::{Endpoint, EndpointSlice};
use kube::ResourceExt as _;

use super::{
    port::{PortSelector, SlicePorts},
    reflector::Store,
};
use crate::discovery::{
    INSTANCES_MAX, Instance, instance::PRIORITY_LAST, provider::DiscoveryError,
};

/// The label that names the service of a slice.
pub(super) const SERVICE_LABEL: &str = "kubernetes.io/service-name";

/// The label that names who writes a slice, and its value for Kubernetes' own controller.
pub(super) const MANAGER_LABEL: &str = "endpointslice.kubernetes.io/managed-by";
pub(super) const KUBERNETES_MANAGER: &str = "endpointslice-controller.k8s.io";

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
    ports: SlicePorts,
    endpoints: Box<[ServingEndpoint]>,
}

#[derive(Debug)]
struct ServingEndpoint {
    address: Box<str>,
    zone: Option<Box<str>>,
    is_terminating: bool,
}

impl Store for Slices {
    type Object = EndpointSlice;

    const LABELS: Option<&str> = Some(SERVICE_LABEL);

    /// The successor repeats none of this one's versions.
    fn successor(&self) -> Self {
        Self {
            changes: self.changes,
            ..Self::default()
        }
    }

    fn put(&mut self, slice: &EndpointSlice) {
        self.remove(slice);
        let Some(owner) = slice.labels().get(SERVICE_LABEL) else {
            return;
        };
        let serving = slice.endpoints.iter().filter_map(ServingEndpoint::of);
        let manager = slice.labels().get(MANAGER_LABEL);
        let kept = Slice {
            ports: SlicePorts {
                all: slice.ports.clone().unwrap_or_default(),
                are_derived: manager.is_some_and(|it| it == KUBERNETES_MANAGER),
            },
            endpoints: serving.take(INSTANCES_MAX).collect(),
        };
        let service = self.services.entry(owner.clone()).or_default();
        service.slices.insert(slice.name_any(), Box::new(kept));
        service.version = self.changes;
        self.owners.insert(slice.name_any(), owner.clone());
    }

    fn remove(&mut self, slice: &EndpointSlice) {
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

    fn count(&self) -> usize {
        self.owners.len()
    }
}

impl Slices {
    /// Returns a number that changes with the slices of `service`.
    pub(super) fn version(&self, service: &str) -> u64 {
        self.services.get(service).map_or(0, |it| it.version)
    }

    /// Returns the endpoints of `service`, deduplicated: one that moves between slices may briefly appear
    /// in both.
    pub(super) fn instances(
        &self,
        service: &str,
        port: PortSelector<'_>,
    ) -> Result<Vec<Instance>, DiscoveryError> {
        let service = self.services.get(service).into_iter();
        let slices = Vec::from_iter(service.flat_map(|it| it.slices.values()));
        let ports = port.select(&Vec::from_iter(slices.iter().map(|it| &it.ports)))?;
        let mut all: Vec<Instance> = Vec::new();
        for (slice, port) in slices.iter().zip(ports) {
            if let Some(port) = port {
                all.extend(slice.endpoints.iter().map(|it| it.instance(port)));
            }
        }
        all.sort();
        all.dedup_by(|one, other| one.id == other.id);
        Ok(all)
    }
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

//! Assigns the ports that edges bind. The Gateways' Services are the record of past assignments.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

use crate::objects::service::Service;

/// The most ports that the ListenerSets of a namespace can add to the Gateways of others.
const NAMESPACE_PORTS_MAX: usize = 16;

pub(super) struct PortAllocator {
    /// Bound ports by the name of the Service and the public port.
    assigned: BTreeMap<(String, u16), u16>,
    taken: BTreeSet<u16>,
    candidates: RangeInclusive<u16>,
    /// How many ports each namespace has asked to add to the Gateways of others.
    added: BTreeMap<String, usize>,
    pub(super) namespace_limit: usize,
}

impl PortAllocator {
    pub(super) fn new(
        range: RangeInclusive<u16>,
        services: &BTreeMap<&str, &Service>,
        reserved: &BTreeSet<u16>,
    ) -> Self {
        let (mut assigned, mut taken) = (BTreeMap::new(), BTreeSet::new());
        for (&name, service) in services {
            for port in &service.spec.ports {
                if let Some(bound) = port.target()
                    && range.contains(&bound)
                    && taken.insert(bound)
                {
                    assigned.insert((name.to_owned(), port.port), bound);
                }
            }
        }
        taken.extend(reserved.iter().copied());
        Self {
            assigned,
            taken,
            added: BTreeMap::new(),
            namespace_limit: (range.len() / 4).clamp(1, NAMESPACE_PORTS_MAX),
            candidates: range,
        }
    }

    /// Counts a port that a namespace adds to the Gateway of another. Returns whether it is within the limit.
    pub(super) fn count_added(&mut self, namespace: &str) -> bool {
        let count = self.added.entry(namespace.to_owned()).or_default();
        *count += 1;
        *count <= self.namespace_limit
    }

    /// Returns the port that the Service already targets, or else the lowest free one.
    pub(super) fn assign(&mut self, service: &str, public: u16) -> Option<u16> {
        let key = (service.to_owned(), public);
        if let Some(bound) = self.assigned.get(&key) {
            return Some(*bound);
        }
        let bound = self.candidates.find(|port| !self.taken.contains(port))?;
        self.assigned.insert(key, bound);
        Some(bound)
    }
}

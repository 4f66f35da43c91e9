//! Selects one port in the EndpointSlices of a service.

use std::collections::BTreeSet;

use k8s_openapi::api::discovery::v1::EndpointPort;
use tidegate_model::api::PortRenames;

use crate::discovery::provider::DiscoveryError;

/// The port of a service that one group calls.
#[derive(Debug, Clone)]
pub(crate) struct PortSelector {
    name: Option<Box<str>>,
    renames: PortRenames,
    /// The numbers of the last selection, which stand in for a name that no slice has any more.
    last: Vec<u16>,
}

impl PortSelector {
    /// `name` can also be a number.
    pub(in crate::discovery) fn new(name: Option<&str>, renames: PortRenames) -> Self {
        Self {
            name: name.map(Into::into),
            renames,
            last: Vec::new(),
        }
    }

    /// Returns the port of each slice. Fails if the slices have ports, but not this one.
    pub(super) fn select(
        &mut self,
        slices: &[&[EndpointPort]],
    ) -> Result<Vec<Option<u16>>, DiscoveryError> {
        let found = slices.iter().map(|ports| self.in_slice(ports));
        let found: Result<Vec<_>, _> = found.collect();
        let numbers = BTreeSet::from_iter(found.iter().flatten().flatten().copied());
        if !numbers.is_empty() {
            if self.renames != PortRenames::Reported {
                self.last = Vec::from_iter(numbers);
            }
            return found;
        }
        let kept = Vec::from_iter(slices.iter().map(|it| with_number(it, &self.last)));
        if kept.iter().any(Option::is_some) {
            return Ok(kept);
        }
        let (none, others) = (found?, slices.iter().flat_map(|it| tcp_ports(it)));
        match port_list(others) {
            others if others.is_empty() => Ok(none),
            others => Err(DiscoveryError::UnknownPort(others)),
        }
    }

    fn in_slice(&self, ports: &[EndpointPort]) -> Result<Option<u16>, DiscoveryError> {
        if let PortRenames::Followed { target_port } = self.renames
            && let Some(number) = with_number(ports, target_port.as_slice())
        {
            return Ok(Some(number));
        }
        select_port(ports, self.name.as_deref())
    }
}

fn with_number(ports: &[EndpointPort], numbers: &[u16]) -> Option<u16> {
    tcp_ports(ports).find_map(|(_, number)| numbers.contains(&number).then_some(number))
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

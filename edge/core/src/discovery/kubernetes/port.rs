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
        let found: Vec<_> = found.collect::<Result<_, _>>()?;
        if found.iter().any(Option::is_some) {
            self.last = Vec::from_iter(BTreeSet::from_iter(found.iter().flatten().copied()));
            return Ok(found);
        }
        let others = port_list(slices.iter().flat_map(|it| tcp_ports(it)));
        match others.is_empty() {
            true => Ok(found),
            false => Err(DiscoveryError::UnknownPort(others)),
        }
    }

    fn in_slice(&self, ports: &[EndpointPort]) -> Result<Option<u16>, DiscoveryError> {
        let named = select_port(ports, self.name.as_deref());
        let PortRenames::Followed { target_port } = self.renames else {
            return named;
        };
        let numbers = || tcp_ports(ports).map(|(_, number)| number);
        match (numbers().find(|it| Some(*it) == target_port), named) {
            (Some(number), _) | (None, Ok(Some(number))) => Ok(Some(number)),
            (None, named) => match numbers().find(|it| self.last.contains(it)) {
                Some(number) => Ok(Some(number)),
                None => named,
            },
        }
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

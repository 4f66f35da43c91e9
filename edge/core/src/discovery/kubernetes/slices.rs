//! EndpointSlices (`discovery.k8s.io/v1`) and their watch events.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::discovery::{INSTANCES_MAX, Instance, provider::DiscoveryError};

/// Status of versions that are too old.
const GONE: u16 = 410;

/// A page of a list.
#[derive(Debug, Deserialize)]
pub(super) struct SliceList {
    pub(super) metadata: ListMeta,
    pub(super) items: Option<Vec<Slice>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ListMeta {
    pub(super) resource_version: String,
    #[serde(default, rename = "continue")]
    pub(super) next_page: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Slice {
    metadata: SliceMeta,
    #[serde(default)]
    endpoints: Option<Vec<Endpoint>>,
    #[serde(default)]
    ports: Option<Vec<Port>>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct SliceMeta {
    name: String,
    resource_version: String,
}

#[derive(Debug, Deserialize)]
struct Endpoint {
    #[serde(default)]
    addresses: Vec<String>,
    #[serde(default)]
    conditions: Option<Conditions>,
    #[serde(default)]
    zone: Option<String>,
}

#[derive(Debug, Default, Deserialize)]
struct Conditions {
    #[serde(default)]
    ready: Option<bool>,
}

#[derive(Debug, Deserialize)]
struct Port {
    #[serde(default)]
    name: Option<String>,
    #[serde(default)]
    port: Option<u16>,
    #[serde(default)]
    protocol: Option<String>,
}

impl Slice {
    pub(super) fn version(&self) -> &str {
        &self.metadata.resource_version
    }

    /// Returns the TCP port whose name or number is `selector`, or the only port if there is no
    /// selector. A slice's ports are not in the order of the Service, so the first one cannot be a
    /// default.
    fn port(&self, selector: Option<&str>) -> Result<Option<u16>, DiscoveryError> {
        let ports = self.ports.as_deref().unwrap_or_default().iter();
        let ports: Vec<(&str, u16)> = ports
            .filter(|port| port.protocol.as_deref().is_none_or(|it| it == "TCP"))
            .filter_map(|port| Some((port.name.as_deref().unwrap_or_default(), port.port?)))
            .filter(|(_, number)| *number > 0)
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
}

/// One line of a watch.
#[derive(Debug)]
pub(super) enum Event {
    /// A slice is new or has changed.
    Changed(Slice),
    /// A slice is gone.
    Deleted(Slice),
    /// Nothing changed up to this version.
    Bookmark(String),
    /// The version is too old.
    Gone,
    /// The server failed with this status.
    Failed(u16),
}

#[derive(Debug, Deserialize)]
struct Line {
    r#type: String,
    object: serde_json::Value,
}

impl Event {
    pub(super) fn parse(line: &[u8]) -> Result<Self, serde_json::Error> {
        let Line { r#type, object } = serde_json::from_slice(line)?;
        let slice = |object| serde_json::from_value::<Slice>(object);
        Ok(match r#type.as_str() {
            "ADDED" | "MODIFIED" => Event::Changed(slice(object)?),
            "DELETED" => Event::Deleted(slice(object)?),
            "BOOKMARK" => {
                let version = object.pointer("/metadata/resourceVersion");
                Event::Bookmark(serde_json::from_value(
                    version.cloned().unwrap_or_default(),
                )?)
            }
            // `ERROR`, or an unknown type from a newer server; a new list recovers from either.
            _ => {
                let code = object.get("code").and_then(serde_json::Value::as_u64);
                match code.and_then(|code| u16::try_from(code).ok()) {
                    Some(GONE) => Event::Gone,
                    code => Event::Failed(code.unwrap_or(500)),
                }
            }
        })
    }
}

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
    pub(super) fn put(&mut self, slice: Slice) -> Result<(), DiscoveryError> {
        let port = slice.port(self.port.as_deref())?;
        let ready = port.into_iter().flat_map(|port| {
            let endpoints = slice.endpoints.as_deref().unwrap_or_default().iter();
            endpoints.filter_map(move |endpoint| instance(endpoint, port))
        });
        let ready = ready.take(INSTANCES_MAX).collect();
        self.by_name.insert(slice.metadata.name, ready);
        Ok(())
    }

    pub(super) fn remove(&mut self, slice: &Slice) {
        self.by_name.remove(&slice.metadata.name);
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

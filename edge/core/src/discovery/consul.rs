//! Consul discovery, using blocking queries on the health API: Consul responds when its index
//! passes ours, or when the wait expires.

use std::{collections::BTreeMap, fmt::Write as _};

use bytes::Bytes;
use futures::future::LocalBoxFuture;
use http::{HeaderMap, HeaderName, HeaderValue};
use serde::Deserialize;
use tidegate_edge_transport::upstream::UpstreamPools;

use super::{
    Instance,
    api_client::{ApiClient, encoded},
    provider::{DiscoveryError, Provider},
};

/// How long Consul may block a query. It adds up to a sixteenth of this as jitter.
const WAIT_SECONDS: u32 = 55;

/// Response timeout: the wait, Consul's jitter, and a margin for a slow network.
pub(super) const RESPONSE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(75);

/// Maximum response size: ten times the instance limit, with their checks.
const RESPONSE_BYTES_MAX: u64 = 32 * 1024 * 1024;

const INDEX: HeaderName = HeaderName::from_static("x-consul-index");
const TOKEN: HeaderName = HeaderName::from_static("x-consul-token");

/// A service in a catalog.
#[derive(Debug, Clone)]
pub(crate) struct ConsulSource {
    pub(super) client: ApiClient,
    pub(super) service: Box<str>,
    pub(super) datacenter: Option<Box<str>>,
    pub(super) token: Option<HeaderValue>,
    pub(super) tags: Box<[String]>,
}

/// Watches a service.
#[derive(Debug)]
pub(super) struct Consul {
    source: ConsulSource,
    pools: UpstreamPools,
    /// Last seen index; 0 requests an immediate response.
    index: u64,
}

impl Consul {
    pub(super) fn new(source: ConsulSource, pools: UpstreamPools) -> Self {
        Self {
            source,
            pools,
            index: 0,
        }
    }

    fn path(&self) -> String {
        let ConsulSource {
            service,
            datacenter,
            tags,
            ..
        } = &self.source;
        let mut path = format!("/v1/health/service/{}?passing=true", encoded(service));
        if let Some(datacenter) = datacenter {
            // Writing to a `String` cannot fail.
            let _ = write!(path, "&dc={}", encoded(datacenter));
        }
        for tag in tags {
            let _ = write!(path, "&tag={}", encoded(tag));
        }
        if self.index > 0 {
            let _ = write!(path, "&index={}&wait={WAIT_SECONDS}s", self.index);
        }
        path
    }

    async fn query(&mut self) -> Result<Vec<Instance>, DiscoveryError> {
        let mut headers = HeaderMap::new();
        if let Some(token) = &self.source.token {
            headers.insert(TOKEN, token.clone());
        }
        let path = self.path();
        // A failed query is retried without an index, so that it returns immediately.
        let last_index = std::mem::take(&mut self.index);
        let client = &self.source.client;
        let reply = client.read(&self.pools, &path, headers, RESPONSE_BYTES_MAX);
        let (headers, content) = reply.await?;
        let instances = instances(&content)?;
        self.index = next_index(last_index, &headers)?;
        Ok(instances)
    }
}

impl Provider for Consul {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(self.query())
    }
}

/// Returns the index for the next query. It resets if it went backwards, as after a snapshot
/// restore.
fn next_index(last_index: u64, headers: &HeaderMap) -> Result<u64, DiscoveryError> {
    let text = headers.get(INDEX).and_then(|value| value.to_str().ok());
    let index: Option<u64> = text.and_then(|text| text.parse().ok());
    match index {
        None => Err(DiscoveryError::InvalidResponse("no X-Consul-Index")),
        Some(index) if index < last_index => Ok(0),
        Some(index) => Ok(index.max(1)),
    }
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Entry {
    node: Node,
    service: Service,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Node {
    #[serde(default, rename = "Node")]
    name: String,
    #[serde(default)]
    address: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Service {
    #[serde(rename = "ID")]
    id: String,
    #[serde(default)]
    address: Option<String>,
    #[serde(default)]
    port: u32,
    #[serde(default)]
    tags: Option<Vec<String>>,
    #[serde(default)]
    meta: Option<BTreeMap<String, String>>,
    #[serde(default)]
    weights: Option<Weights>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Weights {
    #[serde(default)]
    passing: i64,
}

/// Parses the instances, omitting those without an address or a port.
fn instances(content: &Bytes) -> Result<Vec<Instance>, DiscoveryError> {
    let mut entries: Vec<Entry> = serde_json::from_slice(content)?;
    // A service ID is unique on its node only, and defaults to the name of the service.
    let mut uses: BTreeMap<String, usize> = BTreeMap::new();
    for entry in &entries {
        *uses.entry(entry.service.id.clone()).or_default() += 1;
    }
    for Entry { node, service } in &mut entries {
        if uses[&service.id] > 1 {
            service.id = format!("{}@{}", service.id, node.name);
        }
    }
    Ok(entries.into_iter().filter_map(instance).collect())
}

fn instance(entry: Entry) -> Option<Instance> {
    let service = entry.service;
    let non_empty = |text: Option<String>| text.filter(|text| !text.is_empty());
    let host = non_empty(service.address).or_else(|| non_empty(entry.node.address))?;
    let port = u16::try_from(service.port).ok().filter(|port| *port > 0)?;
    let meta = service.meta.unwrap_or_default();
    let meta_value = |name: &str| {
        let text = meta.get(name).map(|text| text.trim());
        text.filter(|text| !text.is_empty())
    };
    let weight = meta_value("gravitee_weight").and_then(|text| text.parse().ok());
    let passing = service.weights.map(|weights| weights.passing);
    let passing = passing.and_then(|weight| u32::try_from(weight).ok());
    Some(Instance {
        weight: weight.or(passing).unwrap_or(1),
        secured: meta_value("gravitee_ssl").map(|text| text.eq_ignore_ascii_case("true")),
        path: meta_value("gravitee_path").map(|path| format!("/{}", path.trim_matches('/')).into()),
        tenant: meta_value("gravitee_tenant").map(Into::into),
        tags: service
            .tags
            .unwrap_or_default()
            .into_iter()
            .map(Into::into)
            .collect(),
        ..Instance::new(&service.id, &host, port)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn parses_instance_metadata() {
        let reply = json!([
            {"Node": {"Address": "10.0.0.9"},
             "Service": {"ID": "web-1", "Address": "10.0.0.1", "Port": 8080, "Tags": ["blue"],
                         "Weights": {"Passing": 7, "Warning": 1},
                         "Meta": {"gravitee_ssl": "true", "gravitee_path": "base/", "gravitee_tenant": "eu"}}},
            {"Node": {"Address": "10.0.0.9"},
             "Service": {"ID": "web-2", "Address": "", "Port": 8081, "Tags": null,
                         "Weights": {"Passing": 7}, "Meta": {"gravitee_weight": "3"}}},
            {"Node": {"Address": "10.0.0.9"}, "Service": {"ID": "web-3", "Port": 0}},
        ]);
        let found = instances(&Bytes::from(reply.to_string())).unwrap();
        let expected = [
            Instance {
                secured: Some(true),
                path: Some("/base".into()),
                tenant: Some("eu".into()),
                weight: 7,
                tags: ["blue".into()].into(),
                ..Instance::new("web-1", "10.0.0.1", 8080)
            },
            Instance {
                weight: 3,
                ..Instance::new("web-2", "10.0.0.9", 8081)
            },
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn duplicate_ids_are_qualified_by_node() {
        let entry = |node: &str, address: &str, id: &str| json!({"Node": {"Node": node, "Address": address}, "Service": {"ID": id, "Port": 80}});
        let response = json!([
            entry("a", "10.0.0.1", "web"),
            entry("b", "10.0.0.2", "web"),
            entry("b", "10.0.0.2", "web-2")
        ]);
        let found = instances(&Bytes::from(response.to_string())).unwrap();
        let ids: Vec<&str> = found.iter().map(|instance| &*instance.id).collect();
        assert_eq!(ids, ["web@a", "web@b", "web-2"]);
    }

    #[test]
    fn rejects_malformed_response() {
        for text in ["", "{}", "[{}]", "[{\"Node\": 1, \"Service\": 2}]", "null"] {
            assert!(instances(&Bytes::from(text)).is_err(), "{text}");
        }
    }

    #[test]
    fn index_resets_when_it_goes_backwards() {
        for (last_index, header, expected) in [
            (0, Some("17"), Some(17)),
            (17, Some("17"), Some(17)),
            (17, Some("5"), Some(0)),
            (0, Some("0"), Some(1)),
            (17, Some("many"), None),
            (17, None, None),
        ] {
            let mut headers = HeaderMap::new();
            if let Some(text) = header {
                headers.insert(INDEX, HeaderValue::from_static(text));
            }
            assert_eq!(
                next_index(last_index, &headers).ok(),
                expected,
                "{header:?}"
            );
        }
    }
}

//! An edge in this process, without a control plane.

use std::{collections::BTreeMap, fs, net::SocketAddr, path::PathBuf, sync::Arc};

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use serde_json::{Value, json};
use tidegate_edge_core::{
    access_log::{AccessLog, AccessLogTarget, AccessLogWriter},
    node::{NodeInfo, ServerIds},
    outbound::ServiceSettings,
};
use tidegate_edge_kafka::{
    AdvertisedListeners, KafkaEdge, KafkaLimits, KafkaListen, KafkaLive, KafkaMetrics, KafkaParts,
    KafkaSessions, compile,
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, Epoch, Revision, Secret, SharedObjects, TagSelector,
};

/// A running edge.
pub(crate) struct Edge {
    pub(crate) edge: KafkaEdge,
    pub(crate) metrics: KafkaMetrics,
    pub(crate) sessions: KafkaSessions,
    pub(crate) live: Arc<KafkaLive>,
    advertised: AdvertisedListeners,
}

/// An API with a key-less plan.
pub(crate) fn open_api(id: &str, cluster: SocketAddr) -> Value {
    json!({
        "id": id, "name": id, "apiVersion": "1.0", "definitionVersion": "4.0.0", "type": "native",
        "listeners": [{"type": "kafka", "host": id, "entrypoints": [{"type": "native-kafka"}]}],
        "endpointGroups": [{"name": "cluster", "type": "native-kafka", "endpoints": [{
            "name": "default", "type": "native-kafka",
            "configuration": {"bootstrapServers": cluster.to_string()},
        }]}],
        "plans": [{"id": format!("{id}-open"), "name": "open", "status": "published",
                   "security": {"type": "key-less"}}],
    })
}

fn node() -> NodeInfo {
    NodeInfo {
        id: "edge-1".to_owned(),
        tags: TagSelector::parse::<&str>(&[]).unwrap(),
        tenant: None,
        region: None,
        version: "test".to_owned(),
        system_proxy: None,
        token_rule: Default::default(),
        servers: ServerIds::default(),
        keys: Default::default(),
    }
}

/// Compiles definitions without an edge; returns the codes and paths of rejections.
pub(crate) fn rejections(definitions: &[Value], advertised: &AdvertisedListeners) -> Vec<String> {
    let snapshot = snapshot(definitions, SharedObjects::default());
    let (_, rejected) = compile(&snapshot, &KafkaLive::new(), &node(), advertised);
    let rejected = rejected.into_iter();
    let rejected =
        rejected.map(|rejected| format!("{} {} {}", rejected.id, rejected.code, rejected.path));
    rejected.collect()
}

/// Builds the snapshot that an edge receives. Every API may name every group by its ID.
fn snapshot(definitions: &[Value], shared: SharedObjects) -> ConfigSnapshot {
    let groups = shared.groups.iter();
    let groups: BTreeMap<_, _> = groups
        .map(|group| (group.id.clone(), group.id.clone()))
        .collect();
    let objects = definitions.iter().map(|definition| {
        Arc::new(ApiObject {
            id: ApiId::parse(definition["id"].as_str().unwrap()).unwrap(),
            environment: "default".to_owned(),
            definition: definition.clone().into(),
            groups: groups.clone(),
            owner_group: None,
            messaging: None,
            started: true,
            deployment_number: definition["deploymentNumber"].as_u64().unwrap_or(1),
            deployed_ms: 0,
        })
    });
    ConfigSnapshot {
        environment: "default".to_owned(),
        epoch: Epoch(1),
        revision: Revision(1),
        root: [0; 32],
        apis: objects.collect(),
        subscriptions: Vec::new(),
        shared,
        api_key_pepper: Secret::new(Vec::new()),
    }
}

/// The access log of one edge.
pub(crate) struct LogFile {
    path: PathBuf,
    writer: AccessLogWriter,
}

impl LogFile {
    /// A new one; the name is for this test alone.
    pub(crate) fn start(name: &str) -> (AccessLog, Self) {
        let path = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
        // It may be there from an earlier run.
        let _ = fs::remove_file(&path);
        let (log, writer) = AccessLog::start(AccessLogTarget::File(path.clone())).unwrap();
        (log, Self { path, writer })
    }

    /// Stops the edge and reads what it wrote.
    pub(crate) fn records(self, edge: Edge) -> Vec<Value> {
        assert!(edge.edge.drain());
        self.writer.join();
        let text = fs::read_to_string(self.path).unwrap();
        let records = text.lines().map(|line| serde_json::from_str(line).unwrap());
        records.collect()
    }
}

impl Edge {
    /// Serves `definitions`: with TLS at one port, if there are certificates, and at ports of their own.
    pub(crate) fn start(
        definitions: &[Value],
        tls: Option<ServerConfig>,
        limits: KafkaLimits,
    ) -> Self {
        Self::start_as(definitions, tls, |parts| parts.limits = limits)
    }

    /// The same, after `change` has modified the edge's parts.
    pub(crate) fn start_as(
        definitions: &[Value],
        tls: Option<ServerConfig>,
        change: impl FnOnce(&mut KafkaParts),
    ) -> Self {
        let local = SocketAddr::from(([127, 0, 0, 1], 0));
        let advertised = AdvertisedListeners {
            plain: Some(local),
            ..AdvertisedListeners::default()
        };
        let metrics = KafkaMetrics::new();
        let sessions = KafkaSessions::default();
        let listen = tls.map(|tls| KafkaListen {
            address: local,
            tls: Arc::new(ArcSwap::from_pointee(tls)),
            client_verifier: None,
        });
        let mut parts = KafkaParts {
            listen,
            advertised,
            balancers: None,
            plain_host: None,
            live: Arc::new(KafkaLive::new()),
            metrics: metrics.clone(),
            sessions: sessions.clone(),
            access_log: None,
            node: node(),
            settings: ServiceSettings::default(),
            limits: KafkaLimits::default(),
            threads: 2,
        };
        change(&mut parts);
        let edge = Self {
            advertised: parts.advertised.clone(),
            live: Arc::clone(&parts.live),
            edge: KafkaEdge::start(parts).unwrap(),
            metrics,
            sessions,
        };
        edge.deploy(definitions);
        edge
    }

    /// Replaces the served APIs.
    pub(crate) fn deploy(&self, definitions: &[Value]) {
        self.deploy_with(definitions, SharedObjects::default());
    }

    /// Replaces the served APIs and their shared assets.
    pub(crate) fn deploy_with(&self, definitions: &[Value], shared: SharedObjects) {
        assert_eq!(self.try_deploy(definitions, shared), [""; 0]);
    }

    /// Activates what is accepted; returns the IDs and messages of rejections.
    pub(crate) fn try_deploy(&self, definitions: &[Value], shared: SharedObjects) -> Vec<String> {
        let snapshot = snapshot(definitions, shared);
        let (routes, rejected) = compile(&snapshot, &self.live, &node(), &self.advertised);
        self.live.store(Arc::new(routes));
        let rejected = rejected.into_iter();
        rejected
            .map(|rejected| format!("{}: {}", rejected.id, rejected.message))
            .collect()
    }

    /// Where clients of an API connect without TLS.
    pub(crate) fn port_of(&self, api: &str) -> SocketAddr {
        let addresses = self.edge.plain().addresses();
        let found = addresses.iter().find(|(id, _)| id.as_str() == api);
        found.unwrap().1
    }

    /// The metrics as they are scraped.
    pub(crate) fn scrape(&self) -> String {
        let mut registry = prometheus_client::registry::Registry::default();
        registry.register_collector(Box::new(self.metrics.clone()));
        let mut text = String::new();
        prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
        text
    }
}

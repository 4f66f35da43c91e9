//! Compiles a configuration into the routes from connections to APIs.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    net::SocketAddr,
    sync::Arc,
};

use ahash::RandomState;
use serde_json::Value as Json;
use tidegate_edge_core::{
    clock::now_ms,
    compile::{
        AccessConfig, ApiRejection, DeployValues, ObjectRejection, are_same, catch_panic,
        has_same_values,
    },
    data_plane::{ActiveCluster, ServingFault},
    node::NodeInfo,
    plan::{ApiSubscriptions, by_api},
    spans::ApiTracing,
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, KnownClusters, ObjectKind, ProducerTags, SharedObjects,
    SubscriptionObject,
    api::{Api, ApiKind, KafkaListener, Listener, NATIVE_KAFKA},
};

use super::{history::restart_if_recent, live::KafkaLive, moves, port_claims::PortClaims};
use crate::{
    authentication::{Access, ApiKeys},
    cluster::Cluster,
    fingerprint::ConfigFingerprints,
    naming::{HostPatterns, ParsedName},
    steps::Steps,
};

/// How clients reach the native APIs of an edge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AdvertisedListeners {
    /// Server ID by which the `servers` of a listener refer to this edge's Kafka server.
    pub id: String,
    /// Host name patterns of APIs and brokers for TLS clients.
    pub naming: HostPatterns,
    /// Whether the `port` of an API is also advertised to TLS clients, as that of a load balancer, so that APIs can share it.
    pub shares_ports: bool,
    /// Address for plaintext clients. The port is the default for APIs whose listener has none; 0
    /// assigns free ports to every API.
    pub plain: Option<SocketAddr>,
}

impl AdvertisedListeners {
    /// Returns the plain-text port of APIs that name none; `None` if there are no such ports or the system chooses them.
    pub(crate) fn fixed_plain_port(&self) -> Option<u16> {
        self.plain
            .map(|plain| plain.port())
            .filter(|port| *port > 0)
    }
}

/// The native APIs of one configuration. Immutable; shared by all connections.
#[derive(Clone, Debug, Default)]
pub struct KafkaRoutes {
    apis: BTreeMap<String, Arc<KafkaApi>>,
    /// By the host of the definition.
    hosts: HashMap<Box<str>, Arc<KafkaApi>, RandomState>,
    /// The clusters of versions that were rejected for their ports, so that the next compilation knows their brokers.
    rejected: HashMap<ApiId, Arc<Cluster>, RandomState>,
    /// The IDs of the invalid APIs. They are compiled again, because the cause may be in a shared object.
    invalid: BTreeSet<String>,
    shared: SharedObjects,
    /// The IDs of the APIs that are skipped for the edge's tenant, each with that reason.
    pub(crate) without_endpoint: Vec<(String, String)>,
}

/// A native Kafka API as connections use it.
#[derive(Clone, Debug)]
pub struct KafkaApi {
    /// ID of the API.
    pub id: ApiId,
    /// Its name.
    pub name: Arc<str>,
    /// The host in its definition.
    pub(crate) host: Box<str>,
    /// The advertised port.
    pub(crate) port: Option<u16>,
    /// Hash of everything that policy decisions depend on; connections with another fingerprint
    /// must reconnect.
    pub(crate) fingerprint: u64,
    /// Whether one of its steps can rename topics.
    can_rename: bool,
    /// When its topics may last have moved to other logs, in Unix milliseconds.
    pub(crate) moved_ms: Option<u64>,
    /// When it may last have switched to another cluster, in Unix milliseconds.
    pub(crate) switched_ms: Option<u64>,
    /// Like `switched_ms`, but without the removal of servers from a cluster whose ID the edge knew.
    pub(crate) rejoin_ms: Option<u64>,
    pub(crate) producer_tags: ProducerTags,
    /// What all edges have reported to the control plane.
    pub(crate) known_clusters: KnownClusters,
    /// The time of the last switch according to the control plane.
    published_switch_ms: Option<u64>,
    /// The time of a move that the edge has only assumed, because it started later.
    missed_move_ms: Option<u64>,
    /// The number of its endpoints, for all tenants.
    endpoint_count: usize,
    /// The name of the endpoint in use.
    endpoint: Arc<str>,
    /// The edge's tenant; empty without one.
    pub(crate) tenant: Box<str>,
    /// The edge's region; empty without one.
    pub(super) region: Box<str>,
    /// Whether its connections are written to the access log.
    pub(crate) is_logged: bool,
    /// Whether it opts in to tracing.
    pub(crate) is_traced: bool,
    /// Its plans and API metadata.
    pub(crate) access_config: Arc<AccessConfig>,
    /// Its accepted subscriptions.
    pub(crate) subscriptions: Arc<ApiSubscriptions>,
    /// The access rules.
    pub(crate) access: Arc<Access>,
    /// Its policies.
    pub(crate) steps: Arc<Steps>,
    /// The upstream cluster.
    pub(crate) cluster: Arc<Cluster>,
    /// Its plans as JSON, for comparison with other versions.
    plans: Arc<Json>,
    /// The object that it was compiled from.
    object: Arc<ApiObject>,
}

impl KafkaApi {
    /// Describes the cluster in use.
    #[must_use]
    pub fn active_cluster(&self, live: &KafkaLive) -> ActiveCluster {
        let last = live.check_cluster(self.id.as_str());
        ActiveCluster {
            endpoint: self.endpoint.to_string(),
            cluster_id: self.cluster.id().and(last.id),
            changed_ms: last.changed_ms,
        }
    }

    /// Returns what is wrong with that cluster.
    #[must_use]
    pub fn cluster_fault(&self) -> Option<ServingFault> {
        self.cluster.fault()
    }

    /// Whether the edge may have started after the latest move, which can be a switch that was not published.
    pub(crate) fn has_missed_move(&self) -> bool {
        self.moved_ms.is_some() && self.moved_ms == self.missed_move_ms
    }

    /// Whether its clients may come from another cluster, or go to one.
    pub(crate) fn has_other_clusters(&self) -> bool {
        self.endpoint_count > 1 || self.switched_ms.is_some()
    }

    /// Returns true if clients admitted by `other` under `plan` would authenticate with the same
    /// credentials and reach the same brokers at the same advertised addresses. With encryption the rules must be
    /// the same too, or their connections could store plaintext or deliver ciphertext.
    pub(crate) fn admits_like(&self, other: &Self, plan: &str) -> bool {
        let encrypts = |api: &Self| api.access_config.info.has_encryption();
        let has_same_security = || self.security(plan) == other.security(plan);
        Arc::ptr_eq(&self.cluster, &other.cluster)
            && self.switched_ms == other.switched_ms
            && self.host == other.host
            && self.port == other.port
            && (self.fingerprint == other.fingerprint
                || (!encrypts(self) && !encrypts(other) && has_same_security()))
    }

    /// Returns [`Self::moved_ms`] for the version that follows `previous`, apart from switches.
    fn last_move_ms(&self, previous: Option<&Arc<Self>>) -> Option<u64> {
        let Some(previous) = previous else {
            return self.missed_move_ms;
        };
        let may_have_new_names = (self.can_rename || previous.can_rename)
            && (self.fingerprint != previous.fingerprint
                || moves::has_new_metadata(&previous.subscriptions, &self.subscriptions));
        may_have_new_names.then(now_ms).or(previous.moved_ms)
    }

    /// An edge that has just started does not know what the latest deployment changed. Without a history, it does not
    /// know either whether an expression had other servers until then.
    fn assumed_move_ms(&self, live: &KafkaLive) -> Option<u64> {
        let deployed_ms = self.object.deployed_ms;
        let started_ms = live
            .history_since_ms
            .filter(|since_ms| self.cluster.has_expression && deployed_ms < *since_ms);
        started_ms.or((self.object.deployment_number > 1).then_some(deployed_ms))
    }

    /// Sets the times of moves and switches for the version that follows `previous`.
    fn follow(&mut self, previous: Option<&Arc<Self>>, shared: &SharedObjects, live: &KafkaLive) {
        let times = shared.switch_times.get(self.id.as_str());
        self.published_switch_ms = times.and_then(|times| times.of(&self.tenant));
        self.producer_tags = times.map(|times| times.producer_tags).unwrap_or_default();
        self.known_clusters = times
            .map(|times| times.clusters.clone())
            .unwrap_or_default();
        self.missed_move_ms = previous.map_or_else(
            || self.assumed_move_ms(live),
            |previous| previous.missed_move_ms,
        );
        let unseen = match previous {
            Some(previous) if !self.cluster.continues(&previous.cluster) => Some(now_ms()),
            Some(previous) if previous.published_switch_ms == self.published_switch_ms => None,
            _ => self.published_switch_ms.map(restart_if_recent),
        };
        self.switched_ms = unseen.max(previous.and_then(|previous| previous.switched_ms));
        // If the remaining servers tell another ID, that begins a switch before any request reaches them.
        let stays =
            previous.is_some_and(|previous| self.cluster.has_other_servers_of(&previous.cluster));
        let rejoin_ms = previous.and_then(|previous| previous.rejoin_ms);
        self.rejoin_ms = unseen.filter(|_| !stays).max(rejoin_ms);
        self.moved_ms = self.last_move_ms(previous).max(self.switched_ms);
    }

    /// Whether it needs the same ports as the other version.
    fn has_ports_of(&self, other: &Self) -> bool {
        self.port == other.port && Arc::ptr_eq(&self.cluster, &other.cluster)
    }

    /// Returns the security configuration of a plan.
    fn security(&self, plan: &str) -> Option<&Json> {
        let mut plans = self.plans.as_array()?.iter();
        let plan = plans.find(|one| one.get("id").and_then(Json::as_str) == Some(plan))?;
        plan.get("security")
    }
}

impl KafkaRoutes {
    /// Resolves an SNI name to an API and broker, ignoring case and a trailing dot.
    #[must_use]
    pub fn find(&self, naming: &HostPatterns, name: &str) -> Option<(&Arc<KafkaApi>, Option<i32>)> {
        let name = name.trim_suffix('.').to_ascii_lowercase();
        let mut parsed = naming.parse(&name);
        parsed.find_map(|ParsedName { host, node }| Some((self.hosts.get(host)?, node)))
    }

    /// The API of an ID.
    #[must_use]
    pub fn api(&self, id: &str) -> Option<&Arc<KafkaApi>> {
        self.apis.get(id)
    }

    pub(crate) fn apis(&self) -> impl Iterator<Item = &Arc<KafkaApi>> {
        self.apis.values()
    }

    /// Replaces the version that has the same ID and host.
    pub(super) fn replace(&mut self, api: KafkaApi) {
        let api = Arc::new(api);
        self.hosts.insert(api.host.clone(), Arc::clone(&api));
        self.apis.insert(api.id.as_str().to_owned(), api);
    }
}

/// Compiles the native APIs of a configuration. An invalid API is rejected individually, and its
/// version in `live` keeps serving.
///
/// Skipped without a rejection: stopped APIs, APIs for other servers or tenants, and APIs without a plan for
/// this edge's tags.
///
/// If APIs have different plaintext ports, blocks for up to two seconds to discover the brokers of
/// new clusters.
#[must_use]
pub fn compile(
    snapshot: &ConfigSnapshot,
    live: &KafkaLive,
    node: &NodeInfo,
    advertised: &AdvertisedListeners,
) -> (KafkaRoutes, Vec<ObjectRejection>) {
    let previous = live.load_full();
    let mut routes = KafkaRoutes {
        shared: snapshot.shared.clone(),
        ..KafkaRoutes::default()
    };
    let mut rejected = Vec::new();
    let later = snapshot.shared.rotated_keys.peppers.expose();
    let keys = Arc::new(ApiKeys::new(snapshot.api_key_pepper.expose()).with_later(later));
    let mut apis = compile_each(snapshot, &previous, node, advertised, &keys, &mut rejected);
    routes.invalid = rejected
        .iter()
        .map(|rejection| rejection.id.clone())
        .collect();
    routes.without_endpoint = without_endpoint(snapshot, &apis, node, advertised);
    if apis.is_empty() {
        return (routes, rejected);
    }
    let existing = |api: &KafkaApi| previous.api(api.id.as_str());
    let keeps_ports =
        |api: &KafkaApi| existing(api).is_some_and(|existing| api.has_ports_of(existing));
    // On a name or port conflict the current holder wins; after a restart, the API deployed first.
    apis.sort_by_key(|api| {
        (
            !keeps_ports(api),
            existing(api).is_none(),
            api.object.deployed_ms,
        )
    });
    let mut ports = PortClaims::discover(&apis, advertised, live);
    let mut subscribed = by_api(&snapshot.subscriptions);
    let mut claimed = ClaimedNames::default();
    for mut api in apis {
        let (id, existing) = (api.id.clone(), existing(&api));
        let mut conflict = |field: &str, message| {
            let path = format!("listeners[0].{field}");
            rejected.push(rejection(&id, "path-conflict", path, message));
        };
        // A running API is not stopped when its cluster gets a broker whose port is taken.
        if let Some(message) = ports.conflict(&api).filter(|_| !keeps_ports(&api)) {
            conflict("port", message);
            routes.rejected.insert(id.clone(), api.cluster);
            let Some(existing) = existing else { continue };
            api = KafkaApi::clone(existing);
        }
        let sources = subscribed.remove(id.as_str()).unwrap_or_default();
        api.subscriptions = subscriptions(sources, &api.subscriptions);
        api.follow(existing, &snapshot.shared, live);
        let (access_config, subscriptions) = (
            Arc::clone(&api.access_config),
            Arc::clone(&api.subscriptions),
        );
        let before = existing.map(|existing| &*existing.access);
        let is_delegated = api.cluster.login().is_delegated();
        let access = Access::new(access_config, subscriptions, &keys, before, is_delegated);
        api.access = Arc::new(access);
        let api = Arc::new(api);
        match routes.add(&api, advertised, &mut claimed) {
            Ok(()) => ports.claim(&api),
            Err(message) => conflict("host", message),
        }
    }
    (routes, rejected)
}

/// Compiles each native API separately. An invalid one is added to `rejected` and replaced by its
/// version in `previous`.
fn compile_each(
    snapshot: &ConfigSnapshot,
    previous: &KafkaRoutes,
    node: &NodeInfo,
    advertised: &AdvertisedListeners,
    keys: &Arc<ApiKeys>,
    rejected: &mut Vec<ObjectRejection>,
) -> Vec<KafkaApi> {
    let started = snapshot.apis.iter().filter(|object| object.started);
    let native = started.filter(|object| object.definition.has_listener("kafka"));
    let native: Vec<&Arc<ApiObject>> = native.collect();
    if native.is_empty() {
        return Vec::new();
    }
    let is_shared_unchanged = has_same_values(&previous.shared, &snapshot.shared)
        && are_same(&previous.shared.groups, &snapshot.shared.groups);
    let values = DeployValues::with_groups(snapshot);
    let inputs = CompileInputs {
        node,
        front: advertised,
        values: &values,
        shared: &snapshot.shared,
        keys,
    };
    let fingerprints = ConfigFingerprints::new(&snapshot.shared);
    let compile = |object: &Arc<ApiObject>| {
        let existing = previous.api(object.id.as_str());
        let secrets = snapshot.shared.secrets.get(object.id.as_str());
        let unchanged = existing.filter(|existing| {
            let compiled_with = existing.access_config.info.secrets.as_ref();
            is_shared_unchanged
                && !previous.invalid.contains(object.id.as_str())
                && Arc::ptr_eq(&existing.object, object)
                && compiled_with.map(Arc::as_ptr) == secrets.map(Arc::as_ptr)
        });
        if let Some(existing) = unchanged {
            return Some(KafkaApi::clone(existing));
        }
        let clusters = existing.map(|existing| &existing.cluster).into_iter();
        let clusters: Vec<_> = clusters.chain(previous.rejected.get(&object.id)).collect();
        // Unchanged secrets keep their address, and open connections reserve the address of their own.
        let version = secrets.map_or(0, |secrets| Arc::as_ptr(secrets).addr() as u64);
        let fingerprint = fingerprints.of(object) ^ version;
        let compiled = catch_panic(|| compile_api(object, &clusters, &inputs, fingerprint));
        compiled.unwrap_or_else(|ApiRejection { path, message }| {
            rejected.push(rejection(&object.id, "invalid-definition", path, message));
            existing.map(|existing| KafkaApi::clone(existing))
        })
    };
    native.into_iter().filter_map(compile).collect()
}

/// Builds the subscription index. Invalid subscriptions are reported by the HTTP compiler.
fn subscriptions(
    sources: Vec<Arc<SubscriptionObject>>,
    existing: &Arc<ApiSubscriptions>,
) -> Arc<ApiSubscriptions> {
    if existing.is_built_from(&sources) {
        return Arc::clone(existing);
    }
    Arc::new(ApiSubscriptions::new(sources).0)
}

/// Inputs shared by the compilation of all APIs of one configuration.
struct CompileInputs<'a> {
    node: &'a NodeInfo,
    front: &'a AdvertisedListeners,
    values: &'a DeployValues,
    shared: &'a SharedObjects,
    keys: &'a Arc<ApiKeys>,
}

fn compile_api(
    object: &Arc<ApiObject>,
    existing: &[&Arc<Cluster>],
    inputs: &CompileInputs<'_>,
    fingerprint: u64,
) -> Result<Option<KafkaApi>, ApiRejection> {
    let CompileInputs {
        node,
        front: advertised,
        values,
        shared,
        keys,
    } = *inputs;
    let definition = object.definition.parse();
    let api = Api::from_canonical(&definition)?;
    let Some(listener) = listener(&api).filter(|listener| {
        let servers = &listener.servers;
        let is_here = servers.is_empty() || servers.contains(&advertised.id);
        api.kind == ApiKind::Native && is_here && has_endpoint_for(&api, node)
    }) else {
        return Ok(None);
    };
    let (host, port) = (listener.host.as_str().into(), listener.port);
    values.with_resolved(object, api, node, |api| {
        let Some(access_config) = values.access_config(object, api, node)?.map(Arc::new) else {
            return Ok(None);
        };
        let (endpoint, cluster) = cluster(object, api, existing, node, values)?;
        let is_delegated = cluster.login().is_delegated();
        let access = Access::new(
            Arc::clone(&access_config),
            Arc::default(),
            keys,
            None,
            is_delegated,
        );
        Ok(Some(KafkaApi {
            id: object.id.clone(),
            name: api.name.as_str().into(),
            host,
            port,
            fingerprint,
            can_rename: moves::can_rename(object, &definition, shared),
            moved_ms: None,
            switched_ms: None,
            rejoin_ms: None,
            producer_tags: ProducerTags::default(),
            known_clusters: KnownClusters::default(),
            published_switch_ms: None,
            missed_move_ms: None,
            endpoint_count: api.kafka_endpoints().count(),
            endpoint,
            tenant: node.tenant.as_deref().unwrap_or_default().into(),
            region: node.region.as_deref().unwrap_or_default().into(),
            is_logged: api.analytics.enabled,
            is_traced: ApiTracing::of(api, Arc::default()).is_some(),
            access: Arc::new(access),
            access_config,
            subscriptions: Arc::default(),
            steps: Arc::new(Steps::compile(object, api, values)?),
            cluster,
            plans: Arc::new(definition["plans"].clone()),
            object: Arc::clone(object),
        }))
    })
}

fn listener(api: &Api) -> Option<&KafkaListener> {
    api.listeners.iter().find_map(|listener| match listener {
        Listener::Kafka(kafka) => Some(kafka),
        _ => None,
    })
}

/// Returns [`KafkaRoutes::without_endpoint`].
fn without_endpoint(
    snapshot: &ConfigSnapshot,
    served: &[KafkaApi],
    node: &NodeInfo,
    advertised: &AdvertisedListeners,
) -> Vec<(String, String)> {
    let Some(tenant) = node.tenant.as_deref() else {
        return Vec::new();
    };
    let served: BTreeSet<_> = served.iter().map(|api| api.id.as_str()).collect();
    let started = snapshot.apis.iter().filter(|object| object.started);
    let native = started.filter(|object| object.definition.has_listener("kafka"));
    let skipped = native.filter(|object| !served.contains(object.id.as_str()));
    skipped
        .filter_map(|object| {
            let api = Api::from_canonical(&object.definition.parse()).ok()?;
            let servers = &listener(&api)?.servers;
            let is_here = servers.is_empty() || servers.contains(&advertised.id);
            let reason = format!("the tenant {tenant:?} has no endpoint");
            (is_here && api.kafka_endpoint(Some(tenant)).is_none())
                .then(|| (object.id.as_str().to_owned(), reason))
        })
        .collect()
}

/// A rejection would keep the previous version serving, and fail the deployment for the edges of all tenants.
fn has_endpoint_for(api: &Api, node: &NodeInfo) -> bool {
    // An API without any is invalid.
    if api.kafka_endpoints().next().is_none()
        || api.kafka_endpoint(node.tenant.as_deref()).is_some()
    {
        return true;
    }
    tracing::warn!(
        tidegate.api.id = api.id.as_str(),
        tenant = node.tenant.as_deref(),
        "not serving a Kafka API whose endpoints are for other tenants"
    );
    false
}

/// Returns the name of this edge's endpoint, and the cluster behind it.
fn cluster(
    object: &ApiObject,
    api: &Api,
    existing: &[&Arc<Cluster>],
    node: &NodeInfo,
    values: &DeployValues,
) -> Result<(Arc<str>, Arc<Cluster>), ApiRejection> {
    let chosen = api.kafka_endpoint(node.tenant.as_deref());
    let chosen = chosen.ok_or_else(|| ApiRejection {
        path: "endpointGroups[0].endpoints[0].type".to_owned(),
        message: format!("expected an endpoint of the type {NATIVE_KAFKA}"),
    })?;
    let configuration = chosen.configuration()?;
    let cluster = values.with_scope(object, api, node, |scope| {
        Cluster::compile(configuration, &chosen.path(), scope, existing)
    })?;
    Ok((chosen.endpoint.name.as_str().into(), cluster))
}

/// Exclusive names claimed by the APIs so far.
#[derive(Default)]
struct ClaimedNames {
    /// Hosts whose broker names collide with another API's bootstrap name.
    broker_like_hosts: HashMap<String, ApiId, RandomState>,
}

impl KafkaRoutes {
    /// Registers an API's names, or reports the API that already has them.
    fn add(
        &mut self,
        api: &Arc<KafkaApi>,
        advertised: &AdvertisedListeners,
        claimed: &mut ClaimedNames,
    ) -> Result<(), String> {
        let belongs =
            |what: &str, holder: &ApiId| Err(format!("{what} belongs to API {}", holder.as_str()));
        let bootstrap = advertised.naming.bootstrap(&api.host);
        if let Some((holder, _)) = self.find(&advertised.naming, &bootstrap) {
            return belongs(&bootstrap, &holder.id);
        }
        if let Some(holder) = claimed.broker_like_hosts.get(&*api.host) {
            return belongs(&format!("the name of a broker of {bootstrap}"), holder);
        }
        let parsed = advertised.naming.parse(&bootstrap);
        for parsed in parsed.filter(|parsed| parsed.node.is_some()) {
            claimed
                .broker_like_hosts
                .insert(parsed.host.to_owned(), api.id.clone());
        }
        self.hosts.insert(api.host.clone(), Arc::clone(api));
        self.apis
            .insert(api.id.as_str().to_owned(), Arc::clone(api));
        Ok(())
    }
}

fn rejection(id: &ApiId, code: &'static str, path: String, message: String) -> ObjectRejection {
    ObjectRejection {
        kind: ObjectKind::Api,
        id: id.as_str().to_owned(),
        code,
        path,
        message,
    }
}

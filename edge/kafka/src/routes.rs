//! From a configuration to which API a connection belongs to.

use std::{
    collections::{BTreeMap, HashMap},
    net::SocketAddr,
    sync::Arc,
};

use ahash::RandomState;
use serde_json::Value as Json;
use tidegate_edge_core::{
    compile::{
        DeployValues, NodeFacts, ObjectRefusal, RefusedApi, Terms, are_same, contained,
        has_same_values,
    },
    plan::{ApiSubscriptions, by_api},
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, ObjectKind, SharedObjects, SubscriptionObject,
    api::{Api, ApiKind, KafkaListener, Listener, NATIVE_KAFKA},
};

use crate::{
    authentication::{Access, ApiKeys},
    cluster::Cluster,
    edition::Editions,
    live::KafkaLive,
    naming::{Named, Naming},
    port_claims::PortClaims,
    steps::Steps,
};

/// How clients reach the native APIs of an edge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Front {
    /// What `servers` of a listener may call this edge's Kafka server.
    pub id: String,
    /// What TLS clients call APIs and brokers.
    pub naming: Naming,
    /// Whether there are such clients: then an API can be served without a port of its own.
    pub has_names: bool,
    /// Where clients without TLS connect. The port is that of an API whose listener names none; 0 gives every API free ones.
    pub plain: Option<SocketAddr>,
}

impl Front {
    /// Returns the plain-text port of APIs that name none; `None` if there are no such ports or the system chooses them.
    pub(crate) fn fixed_plain_port(&self) -> Option<u16> {
        self.plain
            .map(|plain| plain.port())
            .filter(|port| *port > 0)
    }
}

/// The native APIs of one configuration. Immutable; shared by all connections.
#[derive(Debug, Default)]
pub struct KafkaRoutes {
    apis: BTreeMap<String, Arc<KafkaApi>>,
    /// By the host of the definition.
    hosts: HashMap<Box<str>, Arc<KafkaApi>, RandomState>,
    /// The clusters of versions that were rejected for their ports, so that the next compilation knows their brokers.
    rejected: HashMap<ApiId, Arc<Cluster>, RandomState>,
    shared: SharedObjects,
}

/// A native Kafka API as connections use it.
#[derive(Clone, Debug)]
pub struct KafkaApi {
    /// Id of the API.
    pub id: ApiId,
    /// Its name.
    pub name: Arc<str>,
    /// What its definition calls it towards clients.
    pub(crate) host: Box<str>,
    /// The port that clients are told.
    pub(crate) port: Option<u16>,
    /// Changes with what connections were judged by: those of another edition have to come again.
    pub(crate) edition: u64,
    /// Whether the access log has its connections.
    pub(crate) is_recorded: bool,
    /// Its plans, and what is known of it.
    terms: Arc<Terms>,
    /// Its accepted subscriptions.
    subscriptions: Arc<ApiSubscriptions>,
    /// Who may connect.
    pub(crate) access: Arc<Access>,
    /// Its policies.
    pub(crate) steps: Arc<Steps>,
    /// What is behind it.
    pub(crate) cluster: Arc<Cluster>,
    /// Its plans as they are written, to compare them with those of other versions.
    plans: Arc<Json>,
    /// What it was compiled from.
    object: Arc<ApiObject>,
}

impl KafkaApi {
    /// Whether clients of a plan that the other version has let in would come in by the same credentials, and reach the same
    /// brokers where they were told that these are.
    pub(crate) fn lets_in_like(&self, other: &Self, plan: &str) -> bool {
        let asks_same = || self.security(plan) == other.security(plan);
        Arc::ptr_eq(&self.cluster, &other.cluster)
            && self.host == other.host
            && self.port == other.port
            && (self.edition == other.edition || asks_same())
    }

    /// Whether it needs the same ports as the other version.
    fn has_ports_of(&self, other: &Self) -> bool {
        self.port == other.port && Arc::ptr_eq(&self.cluster, &other.cluster)
    }

    /// What a plan asks of its clients.
    fn security(&self, plan: &str) -> Option<&Json> {
        let mut plans = self.plans.as_array()?.iter();
        let plan = plans.find(|one| one.get("id").and_then(Json::as_str) == Some(plan))?;
        plan.get("security")
    }
}

impl KafkaRoutes {
    /// Finds what the name of a TLS client stands for, ignoring case and a dot at the end.
    #[must_use]
    pub fn find(&self, naming: &Naming, name: &str) -> Option<(&Arc<KafkaApi>, Option<i32>)> {
        let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
        let mut named = naming.read(&name);
        named.find_map(|Named { host, node }| Some((self.hosts.get(host)?, node)))
    }

    /// The API of an id.
    #[must_use]
    pub fn api(&self, id: &str) -> Option<&Arc<KafkaApi>> {
        self.apis.get(id)
    }

    pub(crate) fn apis(&self) -> impl Iterator<Item = &Arc<KafkaApi>> {
        self.apis.values()
    }
}

/// Compiles the native APIs of a configuration. One that cannot be used is refused alone, and its version in `live` goes
/// on serving.
///
/// Left out without a refusal: stopped APIs, APIs for other servers, and APIs without a plan for this edge's tags.
///
/// Where APIs have different plain-text ports, blocks for up to two seconds to learn the brokers of new clusters.
#[must_use]
pub fn compile(
    snapshot: &ConfigSnapshot,
    live: &KafkaLive,
    node: &NodeFacts,
    front: &Front,
) -> (KafkaRoutes, Vec<ObjectRefusal>) {
    let previous = live.load_full();
    let mut routes = KafkaRoutes {
        shared: snapshot.shared.clone(),
        ..KafkaRoutes::default()
    };
    let mut refused = Vec::new();
    let keys = Arc::new(ApiKeys::new(snapshot.api_key_pepper.expose()));
    let mut apis = compile_each(snapshot, &previous, node, front, &keys, &mut refused);
    if apis.is_empty() {
        return (routes, refused);
    }
    let known = |api: &KafkaApi| previous.api(api.id.as_str());
    let keeps_ports = |api: &KafkaApi| known(api).is_some_and(|known| api.has_ports_of(known));
    // Where two want the same name or port, the one that has it keeps it; after a restart, the one deployed first.
    apis.sort_by_key(|api| {
        (
            !keeps_ports(api),
            known(api).is_none(),
            api.object.deployed_ms,
        )
    });
    let mut ports = PortClaims::discover(&apis, front, live);
    let mut subscribed = by_api(&snapshot.subscriptions);
    let mut taken = Taken::default();
    for mut api in apis {
        let (id, known) = (api.id.clone(), known(&api));
        let mut conflict = |field: &str, message| {
            let path = format!("listeners[0].{field}");
            refused.push(refusal(&id, "path-conflict", path, message));
        };
        // A running API is not stopped when its cluster gets a broker whose port is taken.
        if let Some(message) = ports.conflict(&api).filter(|_| !keeps_ports(&api)) {
            conflict("port", message);
            routes.rejected.insert(id.clone(), api.cluster);
            let Some(known) = known else { continue };
            api = KafkaApi::clone(known);
        }
        let sources = subscribed.remove(id.as_str()).unwrap_or_default();
        api.subscriptions = subscriptions(sources, &api.subscriptions);
        let (terms, subscriptions) = (Arc::clone(&api.terms), Arc::clone(&api.subscriptions));
        let before = known.map(|known| &*known.access);
        let is_delegated = api.cluster.login().is_delegated();
        let access = Access::new(terms, subscriptions, &keys, before, is_delegated);
        api.access = Arc::new(access);
        let api = Arc::new(api);
        match routes.add(&api, front, &mut taken) {
            Ok(()) => ports.claim(&api),
            Err(message) => conflict("host", message),
        }
    }
    (routes, refused)
}

/// Compiles each native API by itself. An invalid one is added to `refused` and replaced by its version in `previous`.
fn compile_each(
    snapshot: &ConfigSnapshot,
    previous: &KafkaRoutes,
    node: &NodeFacts,
    front: &Front,
    keys: &Arc<ApiKeys>,
    refused: &mut Vec<ObjectRefusal>,
) -> Vec<KafkaApi> {
    let started = snapshot.apis.iter().filter(|object| object.started);
    let native = started.filter(|object| object.definition.has_listener("kafka"));
    let native: Vec<&Arc<ApiObject>> = native.collect();
    if native.is_empty() {
        return Vec::new();
    }
    let is_same_world = has_same_values(&previous.shared, &snapshot.shared)
        && are_same(&previous.shared.groups, &snapshot.shared.groups);
    let values = DeployValues::with_groups(snapshot);
    let inputs = CompileInputs {
        node,
        front,
        values: &values,
        keys,
    };
    let editions = Editions::new(&snapshot.shared);
    let compile = |object: &Arc<ApiObject>| {
        let known = previous.api(object.id.as_str());
        let unchanged = known.filter(|known| is_same_world && Arc::ptr_eq(&known.object, object));
        if let Some(known) = unchanged {
            return Some(KafkaApi::clone(known));
        }
        let clusters = known.map(|known| &known.cluster).into_iter();
        let clusters: Vec<_> = clusters.chain(previous.rejected.get(&object.id)).collect();
        let edition = editions.of(object);
        let compiled = contained(|| compile_api(object, &clusters, &inputs, edition));
        compiled.unwrap_or_else(|RefusedApi { path, message }| {
            refused.push(refusal(&object.id, "invalid-definition", path, message));
            known.map(|known| KafkaApi::clone(known))
        })
    };
    native.into_iter().filter_map(compile).collect()
}

/// What is wrong with a subscription is said where HTTP APIs are compiled.
fn subscriptions(
    sources: Vec<Arc<SubscriptionObject>>,
    known: &Arc<ApiSubscriptions>,
) -> Arc<ApiSubscriptions> {
    if known.is_made_from(&sources) {
        return Arc::clone(known);
    }
    Arc::new(ApiSubscriptions::new(sources).0)
}

/// What all APIs of one configuration are compiled with.
struct CompileInputs<'a> {
    node: &'a NodeFacts,
    front: &'a Front,
    values: &'a DeployValues,
    keys: &'a Arc<ApiKeys>,
}

fn compile_api(
    object: &Arc<ApiObject>,
    known: &[&Arc<Cluster>],
    inputs: &CompileInputs<'_>,
    edition: u64,
) -> Result<Option<KafkaApi>, RefusedApi> {
    let CompileInputs {
        node,
        front,
        values,
        keys,
    } = *inputs;
    let definition = object.definition.parse();
    let api = Api::from_canonical(&definition)?;
    let Some(listener) = listener(&api).filter(|listener| {
        let servers = &listener.servers;
        let is_here = servers.is_empty() || servers.contains(&front.id);
        api.kind == ApiKind::Native && is_here
    }) else {
        return Ok(None);
    };
    let (host, port) = (listener.host.as_str().into(), listener.port);
    values.with_opened(api, |api| {
        let Some(terms) = values.terms(object, api, node)?.map(Arc::new) else {
            return Ok(None);
        };
        let cluster = cluster(object, api, known, node, values)?;
        let is_delegated = cluster.login().is_delegated();
        let access = Access::new(Arc::clone(&terms), Arc::default(), keys, None, is_delegated);
        Ok(Some(KafkaApi {
            id: object.id.clone(),
            name: api.name.as_str().into(),
            host,
            port,
            edition,
            is_recorded: api.analytics.enabled,
            access: Arc::new(access),
            terms,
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

/// The cluster behind the only endpoint.
fn cluster(
    object: &ApiObject,
    api: &Api,
    known: &[&Arc<Cluster>],
    node: &NodeFacts,
    values: &DeployValues,
) -> Result<Arc<Cluster>, RefusedApi> {
    let refused = |path: &str, message: String| RefusedApi {
        path: path.to_owned(),
        message,
    };
    let path = "endpointGroups[0].endpoints[0]";
    let found = api.endpoint_groups.first();
    let found = found.and_then(|group| Some((group, group.endpoints.first()?)));
    let (group, endpoint) =
        found.ok_or_else(|| refused(path, "expected an endpoint".to_owned()))?;
    if endpoint.kind != NATIVE_KAFKA {
        let message = format!("found {}, expected {NATIVE_KAFKA}", endpoint.kind);
        return Err(refused(&format!("{path}.type"), message));
    }
    let configuration = endpoint.kafka_configuration(group)?;
    values.with_scope(object, api, node, |scope| {
        Cluster::compile(configuration, path, scope, known)
    })
}

/// What APIs have taken of what there is once.
#[derive(Default)]
struct Taken {
    /// Hosts of which an API is called like a broker.
    looks: HashMap<String, ApiId, RandomState>,
}

impl KafkaRoutes {
    /// Gives an API its names, unless another one has them: then says which.
    fn add(&mut self, api: &Arc<KafkaApi>, front: &Front, taken: &mut Taken) -> Result<(), String> {
        let belongs =
            |what: &str, holder: &ApiId| Err(format!("{what} belongs to API {}", holder.as_str()));
        let bootstrap = front.naming.bootstrap(&api.host);
        if let Some((holder, _)) = self.find(&front.naming, &bootstrap) {
            return belongs(&bootstrap, &holder.id);
        }
        if let Some(holder) = taken.looks.get(&*api.host) {
            return belongs(&format!("the name of a broker of {bootstrap}"), holder);
        }
        let named = front.naming.read(&bootstrap);
        for named in named.filter(|named| named.node.is_some()) {
            taken.looks.insert(named.host.to_owned(), api.id.clone());
        }
        self.hosts.insert(api.host.clone(), Arc::clone(api));
        self.apis
            .insert(api.id.as_str().to_owned(), Arc::clone(api));
        Ok(())
    }
}

fn refusal(id: &ApiId, code: &'static str, path: String, message: String) -> ObjectRefusal {
    ObjectRefusal {
        kind: ObjectKind::Api,
        id: id.as_str().to_owned(),
        code,
        path,
        message,
    }
}

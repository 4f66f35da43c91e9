//! From a configuration to which API a server name belongs to.

use std::{
    collections::{BTreeMap, HashMap, hash_map::Entry},
    sync::Arc,
};

use ahash::RandomState;
use tidegate_edge_core::compile::{
    DeployValues, NodeFacts, ObjectRefusal, RefusedApi, contained, has_same_values,
};
use tidegate_model::{
    ApiId, ApiObject, ConfigSnapshot, ObjectKind, SharedObjects, Violation,
    api::{Api, ApiKind, Listener, PlanMode, TcpListener},
};
use tokio_util::sync::CancellationToken;

use crate::{
    group::{self, Group},
    target::Target,
};

/// The TCP APIs of one configuration. Immutable; shared by all connections.
#[derive(Debug, Default)]
pub struct Routes {
    apis: BTreeMap<String, Arc<TcpApi>>,
    hosts: HashMap<Box<str>, Vec<Bound>, RandomState>,
    /// What expressions may have read.
    shared: SharedObjects,
}

/// A name of an API on some servers.
#[derive(Debug)]
struct Bound {
    /// Empty means all.
    servers: Arc<[String]>,
    api: Arc<TcpApi>,
}

/// A TCP API as connections use it.
#[derive(Debug)]
pub struct TcpApi {
    /// Id of the API.
    pub id: ApiId,
    /// Its name.
    pub name: Arc<str>,
    pub(crate) group: Group,
    /// Cancelled when the API is undeployed; its next version has the same one.
    pub(crate) retired: CancellationToken,
    /// What it was compiled from.
    object: Arc<ApiObject>,
}

impl Routes {
    /// Finds the API of a server name on the server `server_id`, ignoring case.
    #[must_use]
    pub fn find(&self, server_id: &str, name: &str) -> Option<&Arc<TcpApi>> {
        let bound = match self.hosts.get(name) {
            Some(bound) => bound,
            None => self.hosts.get(name.to_ascii_lowercase().as_str())?,
        };
        let is_here = |bound: &&Bound| {
            bound.servers.is_empty() || bound.servers.iter().any(|known| known == server_id)
        };
        bound.iter().find(is_here).map(|bound| &bound.api)
    }

    /// The API of an id.
    #[must_use]
    pub fn api(&self, id: &str) -> Option<&Arc<TcpApi>> {
        self.apis.get(id)
    }

    pub(crate) fn apis(&self) -> impl Iterator<Item = &Arc<TcpApi>> {
        self.apis.values()
    }

    /// True without any TCP API.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.apis.is_empty()
    }
}

impl TcpApi {
    /// The endpoints to try for one connection, in order: primary ones from the one whose turn it is, then
    /// secondary ones, but none that is known to be down.
    pub(crate) fn candidates(&self) -> Vec<Arc<Target>> {
        let endpoints = self.group.in_turn(&mut rand::rng()).into_iter();
        endpoints
            .map(|endpoint| Arc::clone(&endpoint.target))
            .collect()
    }
}

/// Compiles the TCP APIs of a configuration. An API that cannot be used is refused alone, and its version in
/// `previous` goes on serving.
///
/// Left out without a refusal: stopped APIs, APIs without a TCP listener, and APIs without a plan for
/// this edge's tags. Plans are only administrative here: nobody is asked for a credential.
#[must_use]
pub fn compile(
    snapshot: &ConfigSnapshot,
    previous: &Routes,
    node: &NodeFacts,
) -> (Routes, Vec<ObjectRefusal>) {
    let mut routes = Routes {
        shared: snapshot.shared.clone(),
        ..Routes::default()
    };
    let values = DeployValues::of(snapshot);
    let has_same_values = has_same_values(&previous.shared, &snapshot.shared);
    let mut refused = Vec::new();
    let started = snapshot.apis.iter().filter(|object| object.started);
    for object in started.filter(|object| object.definition.has_listener("tcp")) {
        let known = previous.api(object.id.as_str());
        let compiled = contained(|| {
            compile_api(object, known, node, &values, has_same_values)
                .map_err(|(path, message)| RefusedApi { path, message })
        });
        match compiled {
            Ok(None) => {}
            Ok(Some((api, names))) => add(&mut routes, &api, names, &mut refused),
            Err(RefusedApi { path, message }) => {
                refused.push(refusal(&object.id, "invalid-definition", path, message));
                if let Some(known) = known {
                    let names = previous.names_of(known);
                    add(&mut routes, known, names, &mut refused);
                }
            }
        }
    }
    (routes, refused)
}

/// A place in a definition, and what is wrong there.
pub(crate) type Problem = (String, String);

/// A name of an API, where it is bound, and its place in the definition.
struct Name {
    host: String,
    servers: Arc<[String]>,
    place: String,
}

impl Routes {
    fn names_of(&self, api: &Arc<TcpApi>) -> Vec<Name> {
        let names = self.hosts.iter().flat_map(|(host, bound)| {
            let own = bound.iter().filter(|bound| bound.api.id == api.id);
            own.map(|bound| Name {
                host: host.to_string(),
                servers: Arc::clone(&bound.servers),
                place: "listeners".to_owned(),
            })
        });
        names.collect()
    }
}

/// An API with the names it asks for.
type Named = (Arc<TcpApi>, Vec<Name>);

fn compile_api(
    object: &Arc<ApiObject>,
    known: Option<&Arc<TcpApi>>,
    node: &NodeFacts,
    values: &DeployValues,
    has_same_values: bool,
) -> Result<Option<Named>, Problem> {
    let api = Api::from_canonical(&object.definition.parse()).map_err(first)?;
    let is_served = api.plans.iter().any(|plan| {
        plan.status.is_served()
            && plan.mode == PlanMode::Standard
            && node.tags.accepts_plan(&plan.tags)
    });
    let listeners = api.listeners.iter().enumerate();
    let names: Vec<Name> = listeners
        .filter_map(|(index, listener)| match listener {
            Listener::Tcp(tcp) => Some((index, tcp)),
            _ => None,
        })
        .flat_map(|(index, tcp)| names(index, tcp))
        .collect();
    if api.kind != ApiKind::Proxy || names.is_empty() || !is_served {
        return Ok(None);
    }
    // Turns go on, and no source is asked anew, because something else has changed.
    let is_same = |known: &&Arc<TcpApi>| has_same_values && Arc::ptr_eq(&known.object, object);
    if let Some(same) = known.filter(is_same) {
        return Ok(Some((Arc::clone(same), names)));
    }
    let previous = known.map(|known| &known.group);
    let name = api.name.as_str().into();
    let group = values.with_opened(api, |api| {
        group::compile(object, api, previous, node, values)
            .map_err(|(path, message)| RefusedApi { path, message })
    });
    let group = group.map_err(|refused| (refused.path, refused.message))?;
    let api = TcpApi {
        id: object.id.clone(),
        name,
        group,
        object: Arc::clone(object),
        retired: known.map(|known| known.retired.clone()).unwrap_or_default(),
    };
    Ok(Some((Arc::new(api), names)))
}

fn names(index: usize, tcp: &TcpListener) -> Vec<Name> {
    let servers: Arc<[String]> = tcp.servers.as_slice().into();
    let hosts = tcp.hosts.iter().enumerate().map(|(position, host)| Name {
        host: host.to_ascii_lowercase(),
        servers: Arc::clone(&servers),
        place: format!("listeners[{index}].hosts[{position}]"),
    });
    hosts.collect()
}

/// Gives an API its names; one that another API has already on the same server stays there.
fn add(routes: &mut Routes, api: &Arc<TcpApi>, names: Vec<Name>, refused: &mut Vec<ObjectRefusal>) {
    for Name {
        host,
        servers,
        place,
    } in names
    {
        let bound = match routes.hosts.entry(host.into_boxed_str()) {
            Entry::Vacant(vacant) => vacant.insert(Vec::new()),
            Entry::Occupied(occupied) => {
                let meets = |known: &&Bound| known.api.id != api.id && known.meets(&servers);
                if let Some(known) = occupied.get().iter().find(meets) {
                    let holder = known.api.id.as_str();
                    let message = format!("host {} belongs to API {holder}", occupied.key());
                    refused.push(refusal(&api.id, "path-conflict", place, message));
                    continue;
                }
                occupied.into_mut()
            }
        };
        bound.push(Bound {
            servers,
            api: Arc::clone(api),
        });
        let id = api.id.as_str().to_owned();
        routes.apis.entry(id).or_insert_with(|| Arc::clone(api));
    }
}

impl Bound {
    fn meets(&self, servers: &[String]) -> bool {
        self.servers.is_empty()
            || servers.is_empty()
            || servers.iter().any(|id| self.servers.contains(id))
    }
}

pub(crate) fn first(violations: Vec<Violation>) -> Problem {
    let first = violations.into_iter().next();
    first.map_or_else(
        || (String::new(), "invalid definition".to_owned()),
        |violation| {
            let Violation {
                path,
                value,
                expected,
                ..
            } = violation;
            (path, format!("found {value}, expected {expected}"))
        },
    )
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

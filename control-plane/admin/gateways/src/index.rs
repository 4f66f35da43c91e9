//! What writes and status need of the gateways and routes of an environment.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use tidegate_control_access::decode;
use tidegate_control_admin_core::AdminError;
use tidegate_model::gateway::{Gateway, Route, RouteObject, Rule, Target, overlaps};
use tidegate_state::{
    ApiId, Collection as _, Documents, EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
    query,
};

use crate::{
    binding::{Binding, BoundRoute, api_of},
    protected_routes::{ProtectedRoutes, is_protected},
    stored::{GATEWAYS, ROUTE_LOCKS, ROUTES, object, tag_of},
};

#[derive(Clone, Default)]
pub(crate) struct RoutingIndex {
    /// No entry is empty.
    pub tags: BTreeMap<String, TagIndex>,
    /// The IDs of the routes that have each reference.
    pub references: InvertedIndex<Reference>,
}

/// The `api` of a rule, and the ID that it has resolved to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reference {
    pub name: String,
    pub id: Option<ApiId>,
}

#[derive(Clone, Default)]
pub(crate) struct TagIndex {
    pub gateways: BTreeMap<String, GatewayEntry>,
    pub routes: BTreeMap<String, RouteEntry>,
    protected: ProtectedRoutes,
}

#[derive(Clone)]
pub(crate) struct Version {
    pub document_revision: u64,
    pub object_revision: u64,
    pub object_hash: Bytes,
}

#[derive(Clone)]
pub(crate) struct GatewayEntry {
    pub version: Version,
    /// The host of each listener, by name.
    pub listeners: BTreeMap<String, Option<String>>,
}

#[derive(Clone)]
pub(crate) struct RouteEntry {
    pub version: Version,
    /// Its rules are [summaries](summarize).
    pub object: Arc<RouteObject>,
    pub binding: Arc<Binding>,
    /// Computed when status first needs them, and dropped when a protected route that overlaps this one changes.
    conflicts: OnceLock<BTreeSet<Conflict>>,
}

/// A rule that precedes a protected rule of another namespace. The consent of that rule's API is not considered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Conflict {
    pub rule: usize,
    pub protected_namespace: String,
    pub protected_api: Option<ApiId>,
}

impl RoutingIndex {
    pub(crate) fn route(&self, id: &str) -> Option<&RouteEntry> {
        self.tags.get(tag_of(id))?.routes.get(id)
    }
}

impl DerivedIndex for RoutingIndex {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        let of_kind = |documents: Documents<'_>| {
            [
                Source::resources_from(documents.resource_key(environment, "")),
                Source::live(environment, documents.kind),
            ]
        };
        let mut sources = [of_kind(GATEWAYS), of_kind(ROUTES)].concat();
        sources.push(Source::resources_from(
            ROUTE_LOCKS.resource_key(environment, ""),
        ));
        sources
    }

    /// A gateway and a route may have the same ID.
    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
    ) -> Result<(), AdminError> {
        let tag = self.tags.entry(tag_of(id).to_owned()).or_default();
        tag.gateways.remove(id);
        if let Some(version) = Version::read(state, environment, GATEWAYS, id)? {
            let gateway: Gateway = object(state, &version.object_hash)?;
            let listeners = gateway.ports.into_iter().flat_map(|port| port.listeners);
            let listeners = listeners.map(|it| (it.name, it.host)).collect();
            tag.gateways
                .insert(id.to_owned(), GatewayEntry { version, listeners });
        }
        let version = Version::read(state, environment, ROUTES, id)?;
        let route = version
            .map(|it| RouteEntry::read(state, environment, id, it))
            .transpose()?;
        self.references
            .set(id, route.iter().flat_map(RouteEntry::references));
        tag.set_route(id, route);
        if tag.gateways.is_empty() && tag.routes.is_empty() {
            self.tags.remove(tag_of(id));
        }
        Ok(())
    }
}

impl TagIndex {
    fn set_route(&mut self, id: &str, entry: Option<RouteEntry>) {
        let before = self.routes.remove(id);
        let changed = before.iter().chain(&entry).map(|it| &it.object.route);
        for protected in changed.filter(|route| is_protected(route)) {
            for other in self.routes.values_mut() {
                let route = &other.object.route;
                if other.conflicts.get().is_some()
                    && route.namespace != protected.namespace
                    && !overlaps(route, protected).is_empty()
                {
                    other.conflicts = OnceLock::new();
                }
            }
        }
        self.protected
            .set(id, entry.as_ref().map(|it| &it.object.route));
        self.routes
            .extend(entry.map(|entry| (id.to_owned(), entry)));
    }

    /// Returns the protected routes of other namespaces that share a gateway and a host with `route`, with their IDs.
    pub(crate) fn foreign_protected(&self, route: &Route) -> Vec<(&str, BoundRoute<'_>)> {
        let ids = self.protected.sharing_hosts(route).into_iter();
        ids.filter_map(|id| Some((id.as_str(), self.routes.get(id)?.bound())))
            .filter(|(_, other)| other.object.route.namespace != route.namespace)
            .collect()
    }

    /// Returns the conflicts of one of its routes.
    pub(crate) fn conflicts<'a>(&self, entry: &'a RouteEntry) -> &'a BTreeSet<Conflict> {
        entry.conflicts.get_or_init(|| {
            let (route, mut conflicts) = (&entry.object.route, BTreeSet::new());
            for (_, BoundRoute { object: other, .. }) in self.foreign_protected(route) {
                let found = overlaps(route, &other.route).into_iter();
                conflicts.extend(found.filter(|it| it.precedes).map(|it| Conflict {
                    rule: it.rule,
                    protected_namespace: other.route.namespace.clone(),
                    protected_api: api_of(other, it.protected_rule).cloned(),
                }));
            }
            conflicts
        })
    }
}

impl Version {
    fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        documents: Documents<'_>,
        id: &str,
    ) -> Result<Option<Self>, AdminError> {
        let Some(live) = query::live(state, environment, documents.kind, id)? else {
            return Ok(None);
        };
        Ok(documents.get(state, environment, id)?.map(|document| Self {
            document_revision: document.revision,
            object_revision: live.revision,
            object_hash: live.value.object_hash,
        }))
    }
}

impl RouteEntry {
    fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &str,
        version: Version,
    ) -> Result<Self, AdminError> {
        let binding: Binding = match ROUTE_LOCKS.get(state, environment, id)? {
            Some(stored) => decode(&stored.value)?,
            None => Binding::default(),
        };
        let mut published: RouteObject = object(state, &version.object_hash)?;
        published.route.rules = published.route.rules.iter().map(summarize).collect();
        Ok(Self {
            version,
            object: Arc::new(published),
            binding: Arc::new(binding),
            conflicts: OnceLock::new(),
        })
    }

    fn references(&self) -> impl Iterator<Item = Reference> {
        self.binding.apis.iter().map(|(name, id)| Reference {
            name: name.clone(),
            id: id.clone(),
        })
    }

    pub(crate) fn bound(&self) -> BoundRoute<'_> {
        BoundRoute {
            object: &self.object,
            binding: &self.binding,
        }
    }
}

/// Returns a rule without its filters and backends. If those make requests fail, `invalid` says why.
fn summarize(rule: &Rule) -> Rule {
    Rule {
        name: rule.name.clone(),
        matches: rule.matches.clone(),
        api: rule.api.clone(),
        invalid: rule.invalid.clone().or_else(|| backend_fault(rule)),
        ..Rule::default()
    }
}

fn backend_fault(rule: &Rule) -> Option<String> {
    if rule.filters.redirect.is_some() {
        return None;
    }
    let backends = rule.backends.iter().enumerate();
    let mut used = backends.filter(|(_, it)| it.weight != Some(0)).peekable();
    if used.peek().is_none() {
        return Some("it has neither a redirect nor a backend with a weight".to_owned());
    }
    used.find_map(|(index, backend)| match &backend.upstream.target {
        Target::Invalid(cause) => Some(format!("backends[{index}]: {cause}")),
        Target::Service(_) | Target::Address(_) => None,
    })
}

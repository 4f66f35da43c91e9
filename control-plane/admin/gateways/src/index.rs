//! What writes and status need of the gateways and routes of an environment.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use tidegate_control_admin_core::AdminError;
use tidegate_model::gateway::{Gateway, Parent, PathMatch, Route, RouteObject};
use tidegate_state::{
    ApiId, Collection as _, Documents, EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
    query,
};

use crate::{
    binding::{Binding, ListenerHost},
    gateway_summary::{GatewaySummary, Listener},
    lost_requests::{Conflict, conflicts, may_overlap},
    routes_by_host::RoutesByHost,
    routes_by_path::RoutesByPath,
    rule_summary::summarize,
    stored::{self, GATEWAYS, ROUTE_LOCKS, ROUTES, object, tag_of},
};

#[derive(Clone, Default)]
pub(crate) struct RoutingIndex {
    /// No entry is empty.
    pub tags: BTreeMap<String, TagIndex>,
    /// The IDs of the routes that have each reference.
    pub references: InvertedIndex<Reference>,
    /// The IDs of the routes that have taken their host from each listener.
    pub listeners: InvertedIndex<ListenerHost>,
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
    pub by_host: RoutesByHost,
    pub by_path: RoutesByPath,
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
    pub summary: Arc<GatewaySummary>,
}

#[derive(Clone)]
pub(crate) struct RouteEntry {
    pub version: Version,
    /// Its rules are [summaries](summarize).
    pub object: Arc<RouteObject>,
    pub binding: Arc<Binding>,
    /// Computed on first use, and dropped when a gateway or an overlapping protected route changes.
    conflicts: OnceLock<BTreeSet<Conflict>>,
}

impl RoutingIndex {
    pub(crate) fn route(&self, id: &str) -> Option<&RouteEntry> {
        self.tags.get(tag_of(id))?.routes.get(id)
    }
}

/// Returns a superset of the routes that may have `path` on a host of `route`, from the index that has fewer of them.
pub(crate) fn candidates<'a>(
    (by_host, by_path): (&'a RoutesByHost, &'a RoutesByPath),
    route: &Route,
    path: &PathMatch,
) -> BTreeSet<&'a str> {
    let fewer = by_host.sharing(route).zip(by_path.sharing(path)).count();
    let has_more_by_path = by_path.sharing(path).nth(fewer).is_some();
    if has_more_by_path {
        by_host.sharing(route).collect()
    } else {
        by_path.sharing(path).collect()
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
        let mut has_gateway = tag.gateways.remove(id).is_some();
        if let Some(version) = Version::read(state, environment, GATEWAYS, id)? {
            let gateway: Gateway = object(state, &version.object_hash)?;
            let summary = Arc::new(GatewaySummary::of(&gateway));
            tag.gateways
                .insert(id.to_owned(), GatewayEntry { version, summary });
            has_gateway = true;
        }
        if has_gateway {
            for entry in tag.routes.values_mut() {
                entry.conflicts.take();
            }
        }
        let route = Version::read(state, environment, ROUTES, id)?
            .map(|version| RouteEntry::read(state, environment, id, version))
            .transpose()?;
        self.references
            .set(id, route.iter().flat_map(RouteEntry::references));
        self.listeners.set(
            id,
            route
                .iter()
                .flat_map(|entry| entry.binding.listeners.clone()),
        );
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
        let versions = before.iter().chain(&entry).map(|entry| &entry.object);
        for protected in versions.filter(|object| !object.apis.is_empty()) {
            for rival in self.by_host.rivals(&protected.route) {
                if let Some(other) = self.routes.get_mut(rival)
                    && other.conflicts.get().is_some()
                    && may_overlap(&other.object.route, &protected.route)
                {
                    other.conflicts.take();
                }
            }
        }
        let route = entry.as_ref().map(|entry| &entry.object.route);
        self.by_host.set(id, route);
        self.by_path.set(id, route);
        self.routes
            .extend(entry.map(|entry| (id.to_owned(), entry)));
    }

    fn listener(&self, parent: &Parent) -> Option<&Listener> {
        self.gateways
            .get(&parent.gateway)?
            .summary
            .listeners
            .get(&parent.listener)
    }

    /// Returns the conflicts of one of its routes.
    pub(crate) fn conflicts<'a>(&self, entry: &'a RouteEntry) -> &'a BTreeSet<Conflict> {
        entry.conflicts.get_or_init(|| {
            let own = &*entry.object;
            let ids = self.by_host.rivals(&own.route).into_iter();
            ids.filter_map(|id| Some(&*self.routes.get(id)?.object))
                .filter(|rival| !rival.apis.is_empty() && may_overlap(&own.route, &rival.route))
                .flat_map(|rival| conflicts(own, rival, |parent| self.listener(parent)))
                .collect()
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
        let live = query::live(state, environment, documents.kind, id)?;
        let stored = live.zip(documents.get(state, environment, id)?);
        Ok(stored.map(|(live, document)| Self {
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
        let mut published: RouteObject = object(state, &version.object_hash)?;
        published.route.rules = published.route.rules.iter().map(summarize).collect();
        Ok(Self {
            version,
            object: Arc::new(published),
            binding: Arc::new(stored::binding(state, environment, id)?),
            conflicts: OnceLock::new(),
        })
    }

    fn references(&self) -> impl Iterator<Item = Reference> {
        self.binding.apis.iter().map(|(name, id)| Reference {
            name: name.clone(),
            id: id.clone(),
        })
    }
}

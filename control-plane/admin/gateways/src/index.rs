//! What writes and status need of the gateways and routes of an environment.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use tidegate_control_access::decode;
use tidegate_control_admin_core::AdminError;
use tidegate_model::gateway::{
    Gateway, ListenerPorts, PathMatch, Route, RouteObject, SequenceNumbers, overlaps,
};
use tidegate_state::{
    ApiId, Collection as _, Documents, EnvironmentId, StateReader,
    derived::{DerivedIndex, InvertedIndex, Source},
    query,
};

use crate::{
    binding::{Binding, BoundRoute, LAST, ListenerHost},
    gateway_summary::GatewaySummary,
    held_back::preceding,
    protection::Requirements,
    routes_by_host::RoutesByHost,
    routes_by_path::RoutesByPath,
    rule_summary::summarize,
    stored::{EDIT_SEPARATOR, GATEWAYS, ROUTE_LOCKS, ROUTES, edited_route, object, tag_of},
};

#[derive(Clone, Default)]
pub(crate) struct RoutingIndex {
    /// No entry is empty.
    pub tags: BTreeMap<String, TagIndex>,
    /// The IDs of the routes that have each reference.
    pub references: InvertedIndex<Reference>,
    /// The IDs of the routes that have taken their host from each listener.
    pub listeners: InvertedIndex<ListenerHost>,
    /// The IDs of the routes that have recorded the ports of each listener.
    pub ports: InvertedIndex<ListenerPorts>,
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
    /// Includes the reservations of deleted routes.
    pub routes: BTreeMap<String, RouteEntry>,
    pub by_host: RoutesByHost,
    pub by_path: RoutesByPath,
    /// The IDs of the reservations of each namespace.
    pub reservations: InvertedIndex<String>,
}

#[derive(Clone)]
pub(crate) struct Version {
    /// 0 for a reservation.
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
    /// Its rules are [summaries](summarize), and its sequence numbers are in `binding`.
    pub object: Arc<RouteObject>,
    pub binding: Arc<Binding>,
    /// Both are computed on first use, and dropped when a rival that overlaps this route changes.
    conflicts: OnceLock<BTreeSet<Conflict>>,
    requirements: OnceLock<Requirements>,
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

    /// Returns the reservations that earlier versions of a route have left, beginning with the latest.
    pub(crate) fn reservations_of_edits(&self, id: &str) -> Vec<(&String, &RouteEntry)> {
        let tag = self.tags.get(tag_of(id)).into_iter();
        let rest = tag.flat_map(|it| it.routes.range(format!("{id}{EDIT_SEPARATOR}")..));
        let mut found = Vec::from_iter(rest.take_while(|it| edited_route(it.0) == Some(id)));
        found.sort_by_key(|it| Reverse((it.0.len(), it.0)));
        found
    }

    /// Returns the routes and reservations of the same namespace that may protect requests of `route`.
    pub(crate) fn predecessors(&self, route: &Route) -> Vec<&RouteEntry> {
        let Some(tag) = self.tags.get(&route.tag) else {
            return Vec::new();
        };
        let mut ids = BTreeSet::new();
        for rule in route.rules.iter().filter(|it| it.api.is_some()) {
            for one in rule.effective_matches().iter() {
                ids.extend(candidates((&tag.by_host, &tag.by_path), route, &one.path));
            }
        }
        let found = ids.into_iter().filter_map(|id| tag.routes.get(id));
        found
            .filter(|it| {
                it.object.route.namespace == route.namespace
                    && !overlaps(route, &it.object.route).is_empty()
            })
            .collect()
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
    match has_more_by_path {
        true => by_host.sharing(route).collect(),
        false => by_path.sharing(path).collect(),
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
            let summary = Arc::new(GatewaySummary::of(&gateway));
            tag.gateways
                .insert(id.to_owned(), GatewayEntry { version, summary });
        }
        let version = Version::read(state, environment, ROUTES, id)?;
        let route = version
            .map(|it| RouteEntry::read(state, environment, id, it))
            .transpose()?;
        self.references
            .set(id, route.iter().flat_map(RouteEntry::references));
        // A reservation keeps its hosts and ports.
        let serving = || route.iter().filter(|it| !it.object.reserved);
        self.listeners
            .set(id, serving().flat_map(|it| it.binding.listeners.clone()));
        self.ports
            .set(id, serving().flat_map(|it| it.object.ports.clone()));
        tag.set_route(id, route);
        if tag.gateways.is_empty() && tag.routes.is_empty() {
            self.tags.remove(tag_of(id));
        }
        Ok(())
    }
}

impl TagIndex {
    /// Returns the number of its routes, without reservations.
    pub(crate) fn route_count(&self) -> usize {
        let reserved: usize = self.reservations.by_key().values().map(BTreeSet::len).sum();
        self.routes.len() - reserved
    }

    fn set_route(&mut self, id: &str, entry: Option<RouteEntry>) {
        let before = self.routes.remove(id);
        let reserved = entry.as_ref().filter(|it| it.object.reserved);
        self.reservations
            .set(id, reserved.map(|it| it.object.route.namespace.clone()));
        for changed in before.iter().chain(&entry).map(|it| &it.object.route) {
            for rival in self.by_host.rivals(changed) {
                if let Some(other) = self.routes.get_mut(rival)
                    && (other.conflicts.get().is_some() || other.requirements.get().is_some())
                    && !(overlaps(&other.object.route, changed).is_empty()
                        && overlaps(changed, &other.object.route).is_empty())
                {
                    other.conflicts = OnceLock::new();
                    other.requirements = OnceLock::new();
                }
            }
        }
        let route = entry.as_ref().map(|it| &it.object.route);
        self.by_host.set(id, route);
        self.by_path.set(id, route);
        self.routes
            .extend(entry.map(|entry| (id.to_owned(), entry)));
    }

    fn rivals(&self, route: &Route) -> Vec<(&str, BoundRoute<'_>)> {
        let ids = self.by_host.rivals(route).into_iter();
        ids.filter_map(|id| Some((id, self.routes.get(id)?.bound())))
            .collect()
    }

    /// Returns the consents that one of its routes needs.
    pub(crate) fn requirements<'a>(&self, entry: &'a RouteEntry) -> &'a Requirements {
        entry.requirements.get_or_init(|| {
            Requirements::of(entry.bound(), &self.rivals(&entry.object.route), LAST)
        })
    }

    /// Returns the conflicts of one of its routes.
    pub(crate) fn conflicts<'a>(&self, entry: &'a RouteEntry) -> &'a BTreeSet<Conflict> {
        entry.conflicts.get_or_init(|| {
            let (route, mut conflicts) = (&entry.object.route, BTreeSet::new());
            for (_, rival) in self.rivals(route) {
                let (other, found) = (rival.object, preceding(entry.bound(), rival).into_iter());
                conflicts.extend(found.map(|it| Conflict {
                    rule: it.rule,
                    protected_namespace: other.route.namespace.clone(),
                    protected_api: other.api_of(&other.route.rules[it.protected_rule]).cloned(),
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
        let document = documents.get(state, environment, id)?;
        Ok(Some(Self {
            document_revision: document.map_or(0, |it| it.revision),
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
        published.sequence = SequenceNumbers::default();
        Ok(Self {
            version,
            object: Arc::new(published),
            binding: Arc::new(binding),
            conflicts: OnceLock::new(),
            requirements: OnceLock::new(),
        })
    }

    fn references(&self) -> impl Iterator<Item = Reference> {
        self.binding.apis.iter().map(|(name, id)| Reference {
            name: name.clone(),
            id: id.clone(),
        })
    }

    pub(crate) fn has_expired(&self, now_ms: u64) -> bool {
        self.binding
            .reserved_until_ms
            .is_some_and(|it| it <= now_ms)
    }

    pub(crate) fn bound(&self) -> BoundRoute<'_> {
        BoundRoute {
            object: &self.object,
            binding: &self.binding,
        }
    }
}

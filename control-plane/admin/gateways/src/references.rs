//! Resolves the APIs and listeners that routes name, and finds the routes for which the result has changed.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::gateway::{PartialSuspension, Route, RouteObject, overlaps};
use tidegate_state::{ApiId, EnvironmentId, StateReader, query};

use crate::{
    binding::{Binding, ListenerHost},
    consents::Consents,
    gateway_summary::{GatewaySummary, Listener},
    index::{Reference, RouteEntry, RoutingIndex},
    partial,
    protection::Denials,
    stored::{edited_route, tag_of},
};

#[derive(Clone, Copy)]
pub(crate) struct Resolver<'a> {
    /// Has the APIs as the write leaves them, and so has `consents`.
    pub state: &'a dyn StateReader,
    pub consents: &'a Consents,
    pub environment: &'a EnvironmentId,
    /// Has the gateways and routes as they are before the write.
    pub index: &'a RoutingIndex,
    /// The gateways that the write stores.
    pub gateways: &'a BTreeMap<String, GatewaySummary>,
    pub now_ms: u64,
}

impl<'a> Resolver<'a> {
    /// Returns the object of a route, and its binding without numbers. A parent without hosts gets the host of its listener,
    /// so that edges serve exactly the hosts that were checked.
    pub(crate) fn resolve(
        self,
        mut route: Route,
        known: &Binding,
    ) -> Result<(RouteObject, Binding), AdminError> {
        let (mut binding, mut apis) = (Binding::default(), BTreeMap::new());
        for parent in route.parents.iter_mut().filter(|it| it.hosts.is_empty()) {
            let (gateway, listener) = (parent.gateway.clone(), parent.listener.clone());
            let host = self
                .listener(&gateway, &listener)
                .map(|it| &it.host)
                .or_else(|| {
                    let mut all = known.listeners.iter();
                    all.find(|it| it.gateway == gateway && it.listener == listener)
                        .map(|it| &it.host)
                });
            let host = host.cloned().flatten();
            parent.hosts.extend(host.clone());
            binding.listeners.push(ListenerHost {
                gateway,
                listener,
                host,
            });
        }
        for name in BTreeSet::from_iter(route.apis()) {
            let api = self.api(name, known.apis.get(name).and_then(Option::as_ref))?;
            if let Some(api) = api.as_ref().filter(|it| self.allows(it, &route)) {
                apis.insert(name.to_owned(), api.clone());
            }
            binding.apis.insert(name.to_owned(), api);
        }
        Ok((
            RouteObject {
                route,
                apis,
                ..RouteObject::default()
            },
            binding,
        ))
    }

    /// A reference keeps its API through a rename, so that another team cannot take the requests along with the old name.
    pub(crate) fn api(
        self,
        name: &str,
        known: Option<&ApiId>,
    ) -> Result<Option<ApiId>, AdminError> {
        let deployed = |id: &ApiId| -> Result<Option<ApiId>, AdminError> {
            Ok(query::live(self.state, self.environment, "api", id)?.map(|_| id.clone()))
        };
        if let Some(kept) = known.map_or(Ok(None), deployed)? {
            return Ok(Some(kept));
        }
        let found = lookup::existing(lookup::api(self.state, self.environment, name))?;
        found.map_or(Ok(None), |api| deployed(&api.value.id))
    }

    /// Returns a listener as the write leaves it.
    pub(crate) fn listener(self, gateway: &str, name: &str) -> Option<&'a Listener> {
        let tag = self.index.tags.get(tag_of(gateway));
        let stored = tag
            .and_then(|it| it.gateways.get(gateway))
            .map(|it| &*it.summary);
        self.gateways.get(gateway).or(stored)?.listeners.get(name)
    }

    pub(crate) fn allows(self, api: &ApiId, route: &Route) -> bool {
        self.consents
            .find(api, &route.tag, &route.namespace)
            .is_some()
    }

    /// Returns the rules of a stored route that lack a consent.
    pub(crate) fn denials(self, entry: &RouteEntry) -> Denials {
        let tag = self.index.tags.get(&entry.object.route.tag);
        tag.map(|it| {
            it.requirements(entry)
                .denials(entry.bound(), self.consents, None)
        })
        .unwrap_or_default()
    }

    /// Returns the value for [`Binding::denials_hash`].
    pub(crate) fn hash(self, denials: &Denials) -> Option<u64> {
        denials.hash(|id| self.index.route(id).map(RouteEntry::bound))
    }

    /// Returns the routes that have the former host or port of a listener.
    pub(crate) fn with_outdated_listeners(self) -> BTreeSet<&'a str> {
        let mut outdated = BTreeSet::new();
        for (known, routes) in self.index.listeners.by_key() {
            if self
                .listener(&known.gateway, &known.listener)
                .is_some_and(|it| it.host != known.host)
            {
                outdated.extend(routes.iter().map(String::as_str));
            }
        }
        for (known, routes) in self.index.ports.by_key() {
            let listener = self.listener(&known.gateway, &known.listener);
            if listener.is_some_and(|it| known.ports.iter().ne([&it.port])) {
                outdated.extend(routes.iter().map(String::as_str));
            }
        }
        outdated
    }

    /// Returns the routes with a selected reference that now resolves differently, and those that would bind other rules.
    pub(crate) fn with_outdated_apis(
        self,
        select: impl Fn(&Reference) -> bool,
    ) -> Result<BTreeSet<&'a str>, AdminError> {
        let mut outdated = BTreeSet::new();
        for (reference, routes) in self.index.references.by_key() {
            let has_changed = select(reference)
                && self.api(&reference.name, reference.id.as_ref())? != reference.id;
            for id in routes {
                if has_changed
                    || self
                        .index
                        .route(id)
                        .is_some_and(|it| !self.is_current(id, it, reference))
                {
                    outdated.insert(id.as_str());
                }
            }
        }
        Ok(outdated)
    }

    /// Whether the route that has left this reservation [`awaits`] it.
    pub(crate) fn is_awaited(self, id: &str, reserved: &RouteObject) -> bool {
        let origin = edited_route(id).and_then(|it| self.index.route(it));
        origin.is_some_and(|it| awaits(&it.object, reserved))
    }

    fn is_current(self, id: &str, entry: &RouteEntry, reference: &Reference) -> bool {
        let route = &entry.object.route;
        let is_reserved = entry.object.reserved;
        if is_reserved
            && entry.binding.reserved_until_ms.is_none() != self.is_awaited(id, &entry.object)
        {
            return false;
        }
        let expected = reference.id.as_ref().filter(|it| match is_reserved {
            true => self.consents.is_deployed(it),
            false => self.allows(it, route),
        });
        let suspended = route.rules.iter().enumerate().filter(|it| it.1.suspended);
        !entry.has_expired(self.now_ms)
            && expected == entry.object.apis.get(&reference.name)
            && match is_reserved {
                true => self.hash(&self.denials(entry)) == entry.binding.denials_hash,
                false => {
                    suspended
                        .map(|it| it.0)
                        .eq(self.denials(entry).rules.into_keys())
                        && self.partial(id, entry) == entry.object.partial
                }
            }
    }

    /// Returns where the suspended rules of a stored route may serve.
    fn partial(self, id: &str, entry: &RouteEntry) -> Vec<PartialSuspension> {
        let reservations = || {
            let all = self.index.reservations_of_edits(id).into_iter();
            all.map(|(_, it)| (&*it.object, move || self.denials(it)))
        };
        partial::find(&entry.object, reservations)
    }
}

/// Whether a route has a rule for reserved requests that names an API, but is not bound to it.
pub(crate) fn awaits(object: &RouteObject, reserved: &RouteObject) -> bool {
    !object.reserved
        && object.route.namespace == reserved.route.namespace
        && overlaps(&object.route, &reserved.route).iter().any(|it| {
            let rule = &object.route.rules[it.rule];
            rule.api.is_some() && object.api_of(rule).is_none()
        })
}

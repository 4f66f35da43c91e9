//! Resolves the APIs and listeners that routes name, and finds the routes for which the result has changed.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_model::gateway::{Route, RouteObject};
use tidegate_state::{ApiId, EnvironmentId, StateReader, query};

use crate::{
    binding::{Binding, ListenerHost},
    consents::Consents,
    gateway_summary::{GatewaySummary, Listener},
    index::{Reference, RouteEntry, RoutingIndex},
    stored::tag_of,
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
}

impl<'a> Resolver<'a> {
    /// Returns the object of a route without its numbers, and its binding. A parent without hosts gets the host of its listener.
    pub(crate) fn resolve(
        self,
        mut route: Route,
        known: &Binding,
    ) -> Result<(RouteObject, Binding), AdminError> {
        let (mut binding, mut apis) = (Binding::default(), BTreeMap::new());
        for parent in route
            .parents
            .iter_mut()
            .filter(|parent| parent.hosts.is_empty())
        {
            let (gateway, listener) = (parent.gateway.clone(), parent.listener.clone());
            let host = self
                .listener(&gateway, &listener)
                .map(|current| &current.host)
                .or_else(|| {
                    let mut all = known.listeners.iter();
                    all.find(|bound| bound.gateway == gateway && bound.listener == listener)
                        .map(|bound| &bound.host)
                });
            let host = host.cloned().flatten();
            parent.hosts.extend(host.clone());
            binding.listeners.push(ListenerHost {
                gateway,
                listener,
                host,
            });
        }
        for name in route.apis().collect::<BTreeSet<_>>() {
            let api = self.api(name, known.apis.get(name).and_then(Option::as_ref))?;
            if let Some(api) = api.as_ref().filter(|api| self.allows(api, &route)) {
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
    fn listener(self, gateway: &str, name: &str) -> Option<&'a Listener> {
        let tag = self.index.tags.get(tag_of(gateway));
        let stored = tag
            .and_then(|tag| tag.gateways.get(gateway))
            .map(|entry| &*entry.summary);
        self.gateways.get(gateway).or(stored)?.listeners.get(name)
    }

    fn allows(self, api: &ApiId, route: &Route) -> bool {
        self.consents
            .find(api, &route.tag, &route.namespace)
            .is_some()
    }

    /// Returns the routes that have the former host of a listener.
    pub(crate) fn with_outdated_listeners(self) -> BTreeSet<&'a str> {
        let mut outdated = BTreeSet::new();
        for (known, routes) in self.index.listeners.by_key() {
            if self
                .listener(&known.gateway, &known.listener)
                .is_some_and(|current| current.host != known.host)
            {
                outdated.extend(routes.iter().map(String::as_str));
            }
        }
        outdated
    }

    /// Returns the routes with a selected reference that now resolves differently, or whose API has given or withdrawn its consent.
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
                        .is_some_and(|entry| !self.is_current(entry, reference))
                {
                    outdated.insert(id.as_str());
                }
            }
        }
        Ok(outdated)
    }

    fn is_current(self, entry: &RouteEntry, reference: &Reference) -> bool {
        let expected = (reference.id.as_ref()).filter(|api| self.allows(api, &entry.object.route));
        expected == entry.object.apis.get(&reference.name)
    }
}

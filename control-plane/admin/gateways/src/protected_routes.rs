//! Finds the routes with an API that share a gateway and a host with another route.

use std::collections::BTreeSet;

use tidegate_model::gateway::{Route, host_key, host_keys};
use tidegate_state::derived::InvertedIndex;

/// The IDs of the routes that name an API, by gateway and host.
#[derive(Clone, Default)]
pub(crate) struct ProtectedRoutes(InvertedIndex<(String, HostKey)>);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum HostKey {
    /// The route has this host or wildcard.
    Own(String),
    /// The route has a host or wildcard that this one includes.
    Within(String),
}

impl ProtectedRoutes {
    /// Replaces or removes a route.
    pub(crate) fn set(&mut self, id: &str, route: Option<&Route>) {
        let route = route.filter(|route| is_protected(route));
        let keys = route.map(|route| keys(route, HostKey::Own, HostKey::Within));
        self.0.set(id, keys.unwrap_or_default());
    }

    /// Returns those whose hosts intersect the hosts of `route`.
    pub(crate) fn sharing_hosts(&self, route: &Route) -> BTreeSet<&String> {
        let keys = keys(route, HostKey::Within, HostKey::Own).into_iter();
        keys.filter_map(|key| self.0.by_key().get(&key))
            .flatten()
            .collect()
    }
}

pub(crate) fn is_protected(route: &Route) -> bool {
    route.apis().next().is_some()
}

/// Returns each gateway of a route with each of its hosts there. `None` is any host.
pub(crate) fn hosts(route: &Route) -> BTreeSet<(&str, Option<&str>)> {
    let mut hosts = BTreeSet::new();
    for parent in &route.parents {
        let gateway = parent.gateway.as_str();
        hosts.extend(
            parent
                .hosts
                .iter()
                .map(|host| (gateway, Some(host.as_str()))),
        );
        hosts.extend(parent.hosts.is_empty().then_some((gateway, None)));
    }
    hosts
}

/// Returns the key `same` of each host of a route, and the key `wider` of each wildcard that includes such a host.
fn keys(
    route: &Route,
    same: fn(String) -> HostKey,
    wider: fn(String) -> HostKey,
) -> BTreeSet<(String, HostKey)> {
    let mut keys = BTreeSet::new();
    for (gateway, host) in hosts(route) {
        keys.insert((gateway.to_owned(), same(host_key(host).to_owned())));
        let including = host_keys(host.unwrap_or_default());
        keys.extend(including.map(|key| (gateway.to_owned(), wider(key.to_owned()))));
    }
    keys
}

#[cfg(test)]
mod tests {
    use tidegate_model::gateway::{Parent, Rule, host_intersection};

    use super::*;

    fn route(gateway: &str, host: Option<&str>) -> Route {
        Route {
            parents: vec![Parent {
                gateway: gateway.into(),
                listener: "web".into(),
                hosts: Vec::from_iter(host.map(str::to_owned)),
            }],
            rules: vec![Rule {
                api: Some("shop".into()),
                ..Rule::default()
            }],
            ..Route::default()
        }
    }

    #[test]
    fn finds_exactly_the_routes_whose_hosts_intersect() {
        let names = [
            "a.test",
            "b.test",
            "x.a.test",
            "*.a.test",
            "*.test",
            "*.example",
        ];
        let all = Vec::from_iter(names.into_iter().map(Some).chain([None]));
        let mut routes = ProtectedRoutes::default();
        for &stored in &all {
            routes.set("r", Some(&route("eu.main", stored)));
            for &host in &all {
                let intersects = stored
                    .zip(host)
                    .is_none_or(|(a, b)| host_intersection(a, b).is_some());
                let found = routes.sharing_hosts(&route("eu.main", host));
                assert_eq!(!found.is_empty(), intersects, "{stored:?} {host:?}");
                assert!(routes.sharing_hosts(&route("eu.other", host)).is_empty());
            }
        }
    }
}

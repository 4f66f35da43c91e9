//! Records the ports of a protected route, so that its requests stay protected on a port that its listener leaves.

use std::collections::BTreeSet;

use tidegate_model::gateway::{ListenerPorts, Parent, Route, RouteObject};

use crate::{references::Resolver, routes_by_host::is_protected};

/// Returns the value for [`RouteObject::ports`]. `before` is the version that `route` replaces.
pub(crate) fn record(
    resolver: Resolver<'_>,
    route: &Route,
    before: Option<&RouteObject>,
) -> Vec<ListenerPorts> {
    if !is_protected(route) {
        return Vec::new();
    }
    let all = route.parents.iter().map(|parent| ListenerPorts {
        gateway: parent.gateway.clone(),
        listener: parent.listener.clone(),
        ports: match resolver.listener(&parent.gateway, &parent.listener) {
            Some(listener) => BTreeSet::from([listener.port]),
            None => before
                .map(|it| former(it, route, parent))
                .unwrap_or_default(),
        },
    });
    all.collect()
}

/// Returns the ports that a route had in the place of a parent whose listener is `missing`.
fn former(before: &RouteObject, route: &Route, missing: &Parent) -> BTreeSet<u16> {
    let replaced = before.route.parents.iter().filter(|old| {
        (&missing.gateway, &missing.hosts) == (&old.gateway, &old.hosts)
            && !route.parents.iter().any(|it| it.has_listener_of(old))
    });
    replaced
        .chain([missing])
        .flat_map(|it| before.ports_of(it))
        .collect()
}

/// Returns whether the version `after` has every host of `before` on the same ports.
pub(crate) fn are_kept(before: &RouteObject, after: &RouteObject) -> bool {
    before.route.parents.iter().all(|old| {
        let successors = after
            .route
            .parents
            .iter()
            .filter(|it| has_hosts_of(it, old));
        let ports = BTreeSet::from_iter(successors.flat_map(|it| after.ports_of(it)));
        before.ports_of(old).all(|it| ports.contains(&it))
    })
}

/// Returns whether `new` has the gateway and all hosts of `old`.
pub(crate) fn has_hosts_of(new: &Parent, old: &Parent) -> bool {
    new.gateway == old.gateway
        && (new.hosts.is_empty()
            || (!old.hosts.is_empty() && old.hosts.iter().all(|it| new.hosts.contains(it))))
}

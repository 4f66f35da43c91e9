//! The hosts of routes as sets of keys.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_model::gateway::{Route, host_key, host_keys};

use crate::routes_by_host::hosts;

/// A set of host keys, by gateway.
#[derive(Clone, Default)]
pub(crate) struct HostKeys(BTreeMap<String, BTreeSet<String>>);

impl HostKeys {
    pub(crate) fn contains(&self, gateway: &str, key: &str) -> bool {
        self.0.get(gateway).is_some_and(|it| it.contains(key))
    }

    pub(crate) fn extend(&mut self, hosts: &BTreeSet<(&str, &str)>) {
        for &(gateway, key) in hosts {
            if !self.contains(gateway, key) {
                self.0
                    .entry(gateway.to_owned())
                    .or_default()
                    .insert(key.to_owned());
            }
        }
    }
}

/// Returns each gateway of a route with the key of each of its hosts there.
pub(crate) fn keyed_hosts(route: &Route) -> BTreeSet<(&str, &str)> {
    let all = hosts(route).into_iter();
    all.map(|(gateway, host)| (gateway, host_key(host)))
        .collect()
}

/// Returns the [`keyed_hosts`] of `route` that intersect a host of `other`.
pub(crate) fn shared_hosts<'a>(route: &'a Route, other: &'a Route) -> BTreeSet<(&'a str, &'a str)> {
    let including =
        |&(gateway, key): &(&'a str, &'a str)| host_keys(key).map(move |it| (gateway, it));
    let (mut own, theirs) = (keyed_hosts(route), keyed_hosts(other));
    let wider = BTreeSet::from_iter(theirs.iter().flat_map(including));
    own.retain(|host| wider.contains(host) || including(host).any(|it| theirs.contains(&it)));
    own
}

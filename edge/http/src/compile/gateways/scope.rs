//! Splits a partly suspended rule in two: one part runs its API on some hosts, and the other responds 500 on the rest.

use std::{collections::BTreeMap, sync::Arc};

use tidegate_model::gateway::{Parent, RouteObject, Rule, host_key, host_keys};

/// Where a suspended rule still serves on one Gateway.
#[derive(Debug)]
pub(super) struct Scope {
    listeners: Box<[String]>,
    /// Whether each host key is served.
    hosts: BTreeMap<String, bool>,
}

impl Scope {
    fn new(object: &RouteObject, rule: usize, gateway: &str) -> Option<Self> {
        let served = Vec::from_iter(
            object
                .still_served(rule)
                .iter()
                .filter(|it| it.gateway == gateway),
        );
        let attached = object
            .route
            .parents
            .iter()
            .filter(|parent| served.iter().any(|it| it.has_listener_of(parent)));
        let mut hosts = BTreeMap::new();
        for host in attached.flat_map(Parent::host_patterns) {
            hosts.insert(host_key(host).to_owned(), false);
        }
        for host in served.iter().flat_map(|it| it.host_patterns()) {
            hosts.insert(host_key(host).to_owned(), true);
        }
        let listeners = served.iter().map(|it| it.listener.clone()).collect();
        (!served.is_empty()).then_some(Self { listeners, hosts })
    }

    pub(super) fn has_listener(&self, name: &str) -> bool {
        self.listeners.iter().any(|it| it == name)
    }

    /// The most specific key decides, because a suspended host within a served wildcard would give the rule more precedence.
    pub(super) fn has_host(&self, host: &str) -> bool {
        host_keys(host).find_map(|it| self.hosts.get(it)) == Some(&true)
    }
}

/// Returns the rules of a Route with their positions. A partly suspended rule comes twice, first with its scope.
pub(super) fn scoped_rules<'a>(
    object: &'a RouteObject,
    gateway: &'a str,
) -> impl Iterator<Item = (usize, &'a Rule, Option<Arc<Scope>>)> {
    let rules = object.route.rules.iter().enumerate();
    rules.flat_map(move |(index, rule)| {
        let serving =
            Scope::new(object, index, gateway).map(|it| (index, rule, Some(Arc::new(it))));
        serving.into_iter().chain([(index, rule, None)])
    })
}

//! Splits a partly suspended rule in two: one part runs its API on some hosts, and the other responds 500 on the rest.

use std::{collections::BTreeSet, sync::Arc};

use tidegate_model::gateway::{Parent, RouteObject, Rule, host_key};

/// Where a suspended rule still serves on one Gateway.
pub(super) struct Scope {
    pub(super) listeners: Box<[String]>,
    /// Host keys. They are a condition of the rule's matches, so they give it no precedence.
    pub(super) hosts: Arc<BTreeSet<String>>,
}

/// Returns the rules of a Route with their positions. A partly suspended rule comes twice, first with its scope.
pub(super) fn scoped_rules<'a>(
    object: &'a RouteObject,
    gateway: &'a str,
) -> impl Iterator<Item = (usize, &'a Rule, Option<Scope>)> {
    object
        .route
        .rules
        .iter()
        .enumerate()
        .flat_map(move |(index, rule)| {
            let parents = || {
                object
                    .still_served(index)
                    .iter()
                    .filter(|it| it.gateway == gateway)
            };
            let hosts = parents().flat_map(Parent::host_patterns);
            let serving = parents().next().map(|_| {
                let scope = Scope {
                    listeners: parents().map(|it| it.listener.clone()).collect(),
                    hosts: Arc::new(hosts.map(|it| host_key(it).to_owned()).collect()),
                };
                (index, rule, Some(scope))
            });
            serving.into_iter().chain([(index, rule, None)])
        })
}

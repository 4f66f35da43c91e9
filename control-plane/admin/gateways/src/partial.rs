//! Limits a suspension to the hosts on which a rule lacks a consent.
//!
//! The reservation of a suspended rule holds its place against other namespaces. Where that reservation lacks no consent, the rule
//! can serve without taking anyone's requests.

use std::{cell::LazyCell, collections::BTreeSet};

use tidegate_model::gateway::{
    Parent, PartialSuspension, RouteObject, Rule, host_key, host_matches,
};

use crate::protection::Denials;

/// The different lists of parents in one route, which bound the size of its object. Further rules are suspended on all hosts.
const LISTS_MAX: usize = 4;

/// Returns where the suspended rules of a route still serve. `reservations` returns those of its earlier versions, beginning with
/// the latest, each with a function for its missing consents.
pub(crate) fn find<'a, I, D>(
    object: &RouteObject,
    reservations: impl FnOnce() -> I,
) -> Vec<PartialSuspension>
where
    I: Iterator<Item = (&'a RouteObject, D)>,
    D: FnOnce() -> Denials,
{
    let reservations = LazyCell::new(|| {
        let own = reservations().filter(|it| it.0.route.namespace == object.route.namespace);
        Vec::from_iter(own.map(|(reserved, denials)| (reserved, LazyCell::new(denials))))
    });
    let mut found = Vec::<PartialSuspension>::new();
    for (position, rule) in object
        .route
        .rules
        .iter()
        .enumerate()
        .filter(|it| it.1.suspended)
    {
        let parents = reservations.iter().find_map(|(reserved, denials)| {
            let covering = covering_rule(reserved, object, rule)?;
            let is_denied = |gateway: &str, key: &str| denials.includes(covering, gateway, key);
            let parents = object.route.parents.iter();
            Some(Vec::from_iter(parents.filter_map(|it| {
                served_part(object, it, reserved, is_denied)
            })))
        });
        let Some(parents) = parents.filter(|it| !it.is_empty()) else {
            continue;
        };
        match found.iter_mut().find(|it| it.parents == parents) {
            Some(known) => known.rules.push(position),
            None => found.push(PartialSuspension {
                rules: vec![position],
                parents,
            }),
        }
    }
    found.truncate(LISTS_MAX);
    found
}

/// Returns whether a suspended `rule` may match requests that a suspended rule of the version `before` still serves.
pub(crate) fn was_serving(before: &RouteObject, rule: &Rule) -> bool {
    let matches = rule.effective_matches();
    let positions = before.partial.iter().flat_map(|it| &it.rules);
    positions
        .filter_map(|it| before.route.rules.get(*it))
        .any(|old| {
            old.effective_matches()
                .iter()
                .any(|one| matches.iter().any(|it| it.may_intersect(one)))
        })
}

/// Returns the position of the reserved rule that has the API and all matches of a `rule` of `object`. A wider match does not count,
/// because a narrower one has more precedence, and may need other consents.
fn covering_rule(reserved: &RouteObject, object: &RouteObject, rule: &Rule) -> Option<usize> {
    let api = object.apis.get(rule.api.as_ref()?)?;
    let matches = rule.effective_matches();
    reserved.route.rules.iter().position(|old| {
        reserved.api_of(old) == Some(api) && matches.iter().all(|it| old.matches.contains(it))
    })
}

/// Returns a parent of `object` with only the hosts that are `reserved` on its port, and not denied.
fn served_part(
    object: &RouteObject,
    parent: &Parent,
    reserved: &RouteObject,
    is_denied: impl Fn(&str, &str) -> bool,
) -> Option<Parent> {
    // Names do not count, because the controller renames a listener whose host changes.
    let on_port = reserved.route.parents.iter().filter(|old| {
        old.gateway == parent.gateway
            && object
                .ports_of(parent)
                .all(|port| reserved.ports_of(old).any(|it| it == port))
    });
    let is_served = |host: &Option<&str>| {
        let mut patterns = parent.host_patterns();
        patterns.any(|it| host_matches(it.unwrap_or("*"), host.unwrap_or("*")))
            && !is_denied(&parent.gateway, host_key(*host))
    };
    let hosts = BTreeSet::from_iter(on_port.flat_map(Parent::host_patterns).filter(is_served));
    (!hosts.is_empty()).then(|| Parent {
        // `None` sorts first, and leaves the list empty for every host.
        hosts: hosts
            .into_iter()
            .map_while(|it| it.map(str::to_owned))
            .collect(),
        ..parent.clone()
    })
}

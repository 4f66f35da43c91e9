//! A reserved match is *superseded* while an earlier rule protects all its requests and denies its namespace.
//!
//! Such a match is the latest of all, so that the API of the earlier rule can hand the requests to another namespace. The match
//! stays in its reservation, because the earlier rule may shrink.

use std::collections::{BTreeMap, HashSet};

use tidegate_model::gateway::{Match, Route, RouteObject, Rule, host_key, host_keys};

use crate::{
    binding::{Binding, BoundRoute, LAST, NEXT, NumberedMatch},
    consents::Consents,
    index::TagIndex,
    protection::{Denials, is_denied},
    seniority::covers,
};

/// Returns the superseded matches of a stored route or reservation that has these `denials`.
pub(crate) fn find(
    tag: &TagIndex,
    consents: &Consents,
    own: BoundRoute<'_>,
    denials: &Denials,
) -> HashSet<Match> {
    let (route, mut found) = (&own.object.route, HashSet::new());
    let first_host = own.binding.hosts.iter().copied().min().unwrap_or_default();
    for other in denials.routes.iter().filter_map(|id| tag.routes.get(id)) {
        let other = other.bound();
        let denies = |rule: &Rule| {
            let api = other.object.api_of(rule);
            api.is_some_and(|it| consents.find(it, &route.tag, &route.namespace).is_none())
        };
        let denying = Vec::from_iter(other.numbered_matches().filter(|it| denies(it.rule)));
        if denying.is_empty() {
            continue;
        }
        let Some(last_host) = covers_hosts_since(tag, other, route) else {
            continue;
        };
        let is_superseded = |ours: &NumberedMatch<'_>| {
            let covering = denying
                .iter()
                .filter(|it| covers(&it.condition, &[&ours.condition]));
            covering.min_by_key(|it| it.number).is_some_and(|theirs| {
                let ours = (ours.number.max(first_host), own.part_of(ours));
                let theirs = (theirs.number.max(last_host), other.part_of(theirs));
                is_denied((own, &ours), (other, &theirs), consents)
            })
        };
        for ours in own.numbered_matches() {
            if !found.contains(&ours.condition) && is_superseded(&ours) {
                found.insert(ours.condition);
            }
        }
    }
    found
}

/// Makes the `superseded` matches of a reservation the latest, and those that are no longer superseded new.
pub(crate) fn renumber(object: &RouteObject, binding: &mut Binding, superseded: &HashSet<Match>) {
    let before = binding.clone();
    for (rule, numbers) in object.route.rules.iter().zip(&mut binding.matches) {
        for (one, number) in rule.matches.iter().zip(numbers) {
            *number = match superseded.contains(one) {
                true => LAST,
                false => NEXT.min(*number),
            };
        }
    }
    if binding.matches != before.matches {
        let before = BoundRoute {
            object,
            binding: &before,
        };
        binding.inherited = BoundRoute { object, binding }.inherit_superseded(before);
    }
}

/// Returns since when `wide` has had every host of `narrow`, if it has them on the same ports.
fn covers_hosts_since(tag: &TagIndex, wide: BoundRoute<'_>, narrow: &Route) -> Option<u64> {
    let numbers = wide.host_numbers();
    let known: BTreeMap<_, u64> = addresses(tag, &wide.object.route)
        .filter_map(|it @ (gateway, _, key)| Some((it, *numbers.get(gateway)?.get(key)?)))
        .collect();
    addresses(tag, narrow).try_fold(0, |latest: u64, (gateway, port, host)| {
        let covering = host_keys(host).filter_map(|key| known.get(&(gateway, port, key)));
        Some(latest.max(*covering.min()?))
    })
}

/// Returns each gateway, port and host key of a route. A listener that does not exist has no port.
fn addresses<'a>(
    tag: &'a TagIndex,
    route: &'a Route,
) -> impl Iterator<Item = (&'a str, Option<u16>, &'a str)> {
    route.parents.iter().flat_map(|parent| {
        let gateway = tag.gateways.get(&parent.gateway);
        let port = gateway.and_then(|it| Some(it.summary.listeners.get(&parent.listener)?.port));
        parent
            .host_patterns()
            .map(move |host| (parent.gateway.as_str(), port, host_key(host)))
    })
}

//! Finds the requests that a reservation must leave to earlier rules, because it lacks a consent for them.

use std::collections::HashSet;

use tidegate_control_access::encode;
use tidegate_model::gateway::{Exemption, Match, Route, host_key, host_keys};

use crate::{
    consents::Consents,
    index::{RouteEntry, RoutingIndex},
    protection::is_denied,
    routes_by_host::hosts,
    seniority::covers,
};

/// The pairs of matches on hosts that are compared for one route, those that overlap, and the size of the result.
const PAIRS_MAX: usize = 1_000_000;
const OVERLAPS_MAX: usize = 10_000;
const BYTES_MAX: usize = 256 * 1024;

/// Returns the exemptions of the bound rules of a stored route or reservation; `None` if they exceed a limit.
pub(crate) fn find(
    index: &RoutingIndex,
    consents: &Consents,
    entry: &RouteEntry,
) -> Option<Vec<Exemption>> {
    let (own, mut found) = (entry.bound(), Vec::new());
    let Some(tag) = index.tags.get(&entry.object.route.tag) else {
        return Some(found);
    };
    let denials = tag.requirements(entry).denials(own, consents, None);
    let others = denials.routes.iter().filter_map(|id| index.route(id));
    if denials.routes.is_empty() {
        return Some(found);
    }
    let bound = own
        .hosted_matches()
        .filter(|it| own.object.api_of(it.rule).is_some());
    let bound = Vec::from_iter(bound.take(OVERLAPS_MAX + 1));
    if bound.len() > OVERLAPS_MAX {
        return None;
    }
    let earlier = others.flat_map(|it| it.bound().hosted_matches().map(|one| (it.bound(), one)));
    let (mut pairs_left, mut overlaps_left, mut bytes_left) = (PAIRS_MAX, OVERLAPS_MAX, BYTES_MAX);
    let mut seen = HashSet::new();
    for (other, theirs) in earlier {
        pairs_left = pairs_left.checked_sub(bound.len())?;
        for ours in bound.iter().filter(|it| it.may_intersect(&theirs)) {
            overlaps_left = overlaps_left.checked_sub(1)?;
            if !is_denied((own, &ours.part()), (other, &theirs.part()), consents) {
                continue;
            }
            let exemption = Exemption {
                reserved: ours.condition.clone(),
                gateway: theirs.gateway.to_owned(),
                host: host_key(theirs.host).to_owned(),
                earlier: theirs.condition.clone(),
                namespace: theirs
                    .rule
                    .api
                    .is_none()
                    .then(|| other.object.route.namespace.clone()),
            };
            if seen.insert(exemption.clone()) {
                bytes_left = bytes_left.checked_sub(encode(&exemption).len())?;
                found.push(exemption);
            }
        }
    }
    Some(found)
}

/// Whether earlier rules protect all requests of a match of `route`.
pub(crate) fn is_exempt(exemptions: &[Exemption], route: &Route, one: &Match) -> bool {
    let whole =
        Vec::from_iter(exemptions.iter().filter(|it| {
            it.namespace.is_none() && it.reserved == *one && covers(&it.earlier, &[one])
        }));
    !whole.is_empty()
        && hosts(route).into_iter().all(|(gateway, host)| {
            host_keys(host_key(host)).any(|key| {
                whole
                    .iter()
                    .any(|it| it.gateway == gateway && it.host == key)
            })
        })
}

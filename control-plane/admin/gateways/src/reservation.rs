//! Keeps the protected requests that a deletion or an edit drops for their namespace, which may be about to route them again.

use std::mem;

use tidegate_model::gateway::{Match, Parent, Route, RouteObject};

use crate::{
    binding::Binding,
    index::{RouteEntry, RoutingIndex},
    references::Resolver,
};

const RESERVATION_MS: u64 = 60 * 60 * 1000;
/// Not of the tag, so that no namespace can use up the reservations of another.
const RESERVATIONS_PER_NAMESPACE: usize = 10_000;
/// Separates the route from a sequence number in the ID of an edit's reservation. No name has it.
const SEPARATOR: char = '~';

pub(crate) fn id_of_edit(route: &str, sequence: u64) -> String {
    format!("{route}{SEPARATOR}{sequence}")
}

/// Returns the route whose edit has left the reservation with this ID.
pub(crate) fn edited_route(id: &str) -> Option<&str> {
    id.split_once(SEPARATOR).map(|it| it.0)
}

/// Returns what remains of a deleted route: the rules that would still be bound, until the time is up.
pub(crate) fn remainder(
    resolver: Resolver<'_>,
    entry: &RouteEntry,
) -> Option<(RouteObject, Binding)> {
    if entry.has_expired(resolver.now_ms)
        || entry.object.apis.is_empty()
        || exceeds_limit(resolver.index, &entry.object)
    {
        return None;
    }
    let (mut object, mut binding) = (
        RouteObject::clone(&entry.object),
        Binding::clone(&entry.binding),
    );
    let (route, denied) = (&entry.object.route, resolver.denied_rules(entry));
    object.reserved = true;
    object.apis.retain(|_, api| resolver.allows(api, route));
    object.route.rules.clear();
    binding.matches.clear();
    for (index, (rule, numbers)) in route.rules.iter().zip(&entry.binding.matches).enumerate() {
        if object.api_of(rule).is_some() && !denied.contains(&index) {
            object.route.rules.push(rule.clone());
            binding.matches.push(numbers.clone());
        }
    }
    binding
        .apis
        .retain(|name, _| object.apis.contains_key(name));
    binding
        .reserved_until_ms
        .get_or_insert(resolver.now_ms.saturating_add(RESERVATION_MS));
    (!object.route.rules.is_empty()).then_some((object, binding))
}

/// Returns what remains of a route that `new` replaces: the matches that it drops, or all if it leaves a host or a listener.
pub(crate) fn dropped(
    resolver: Resolver<'_>,
    entry: &RouteEntry,
    new: &Route,
) -> Option<(RouteObject, Binding)> {
    let (mut object, mut binding) = remainder(resolver, entry)?;
    if !object.route.parents.iter().all(|it| stays_on(it, new)) {
        return Some((object, binding));
    }
    let is_kept = |one: &Match| {
        new.rules
            .iter()
            .any(|it| it.effective_matches().contains(one))
    };
    let rules = mem::take(&mut object.route.rules).into_iter();
    for (mut rule, numbers) in rules.zip(mem::take(&mut binding.matches)) {
        let all = rule
            .effective_matches()
            .into_owned()
            .into_iter()
            .zip(numbers);
        let (matches, numbers): (Vec<Match>, Vec<u64>) = all.filter(|it| !is_kept(&it.0)).unzip();
        if !matches.is_empty() {
            rule.matches = matches;
            object.route.rules.push(rule);
            binding.matches.push(numbers);
        }
    }
    (!object.route.rules.is_empty()).then_some((object, binding))
}

fn stays_on(old: &Parent, route: &Route) -> bool {
    route.parents.iter().any(|new| {
        (&new.gateway, &new.listener) == (&old.gateway, &old.listener)
            && (new.hosts.is_empty()
                || (!old.hosts.is_empty() && old.hosts.iter().all(|it| new.hosts.contains(it))))
    })
}

fn exceeds_limit(index: &RoutingIndex, object: &RouteObject) -> bool {
    let tag = index.tags.get(&object.route.tag);
    let held = tag.and_then(|it| it.reservations.by_key().get(&object.route.namespace));
    !object.reserved && held.is_some_and(|it| it.len() >= RESERVATIONS_PER_NAMESPACE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_stops_only_new_reservations_of_its_namespace() {
        let object = |namespace: &str, reserved: bool| RouteObject {
            route: Route {
                tag: "eu".into(),
                namespace: namespace.into(),
                ..Route::default()
            },
            reserved,
            ..RouteObject::default()
        };
        let mut index = RoutingIndex::default();
        for number in 0..RESERVATIONS_PER_NAMESPACE {
            assert!(!exceeds_limit(&index, &object("a", false)));
            let tag = index.tags.entry("eu".into()).or_default();
            tag.reservations
                .set(&format!("eu.{number}"), ["a".to_owned()]);
        }
        assert!(exceeds_limit(&index, &object("a", false)));
        assert!(!exceeds_limit(&index, &object("a", true)));
        assert!(!exceeds_limit(&index, &object("b", false)));
    }
}

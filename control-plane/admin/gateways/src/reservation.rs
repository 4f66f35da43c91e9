//! Keeps the protected requests that a route loses for its namespace, which may be about to route them again.

use std::mem;

use tidegate_model::gateway::{Match, Parent, Route, RouteObject, Rule};

use crate::{
    binding::Binding,
    index::{RouteEntry, RoutingIndex},
    ports,
    references::{Resolver, awaits},
    routes_by_host::hosts,
    superseded,
};

const RESERVATION_MS: u64 = 60 * 60 * 1000;
/// The `invalid` of a rule that ends the reservations of its matches.
const RELEASED: &str = "released";
/// Not of the tag, so that no namespace can use up the reservations of another.
const RESERVATIONS_PER_NAMESPACE: usize = 10_000;

/// Returns what remains of a route: the bound rules whose API still exists. The time runs unless it `is_awaited`.
pub(crate) fn remainder(
    resolver: Resolver<'_>,
    entry: &RouteEntry,
    is_awaited: bool,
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
    object.reserved = true;
    object.partial.clear();
    object
        .apis
        .retain(|_, api| resolver.consents.is_deployed(api));
    let (tag, denials) = (
        resolver.index.tags.get(&object.route.tag)?,
        resolver.denials(entry),
    );
    binding.denials_hash = resolver.hash(&denials);
    let superseded = superseded::find(tag, resolver.consents, entry.bound(), &denials);
    retain(&mut object, &mut binding, |object, rule, _| {
        object.api_of(rule).is_some()
    });
    superseded::renumber(&object, &mut binding, &superseded);
    binding
        .apis
        .retain(|name, _| object.apis.contains_key(name));
    let end = binding
        .reserved_until_ms
        .unwrap_or(resolver.now_ms.saturating_add(RESERVATION_MS));
    binding.reserved_until_ms = (!is_awaited).then_some(end);
    (!object.route.rules.is_empty()).then_some((object, binding))
}

/// Returns what remains of a route that `new` replaces: the matches that it drops or leaves unbound, or all if it leaves a host,
/// a listener, a port or its namespace.
pub(crate) fn dropped(
    resolver: Resolver<'_>,
    entry: &RouteEntry,
    new: &RouteObject,
) -> Option<(RouteObject, Binding)> {
    let (mut object, mut binding) = remainder(resolver, entry, awaits(new, &entry.object))?;
    object
        .route
        .parents
        .retain(|it| !gets_first_host(resolver, &entry.object, it));
    if object.route.parents.is_empty() {
        return None;
    }
    let remaining = hosts(&object.route);
    let numbers = entry.bound().hosts().filter(|it| remaining.contains(&it.0));
    binding.hosts = numbers.map(|it| it.1).collect();
    if new.route.namespace != object.route.namespace {
        return Some((object, binding));
    }
    let mut parents = object.route.parents.iter();
    let keeps_parents = parents.all(|it| stays_on(resolver, it, &entry.object.route, &new.route));
    let keeps_ports = keeps_parents && ports::are_kept(&object, new);
    let ends_reservation = |rule: &Rule| match rule.api {
        Some(_) => keeps_ports && new.api_of(rule).is_some(),
        None => keeps_parents || rule.invalid.as_deref() == Some(RELEASED),
    };
    retain(&mut object, &mut binding, |_, _, one| {
        !has_match(&new.route, one, ends_reservation)
    });
    (!object.route.rules.is_empty()).then_some((object, binding))
}

/// Returns a reservation for the suspended rules of a `new` route, if its namespace has reserved their matches under another name.
pub(crate) fn adopted(resolver: Resolver<'_>, new: &RouteObject) -> Option<(RouteObject, Binding)> {
    if exceeds_limit(resolver.index, new) {
        return None;
    }
    let mut entries = resolver.index.predecessors(&new.route);
    entries.retain(|it| it.object.reserved);
    entries.sort_by_key(|it| it.binding.reserved_until_ms.unwrap_or(u64::MAX));
    entries.into_iter().rev().find_map(|entry| {
        let (mut object, mut binding) = remainder(resolver, entry, true)?;
        retain(&mut object, &mut binding, |_, _, one| {
            has_match(&new.route, one, |it| it.suspended)
        });
        (!object.route.rules.is_empty()).then_some((object, binding))
    })
}

fn has_match(route: &Route, one: &Match, select: impl Fn(&Rule) -> bool) -> bool {
    let mut rules = route.rules.iter();
    rules.any(|it| select(it) && it.effective_matches().contains(one))
}

/// Keeps the selected matches, with their rules and numbers.
fn retain(
    object: &mut RouteObject,
    binding: &mut Binding,
    select: impl Fn(&RouteObject, &Rule, &Match) -> bool,
) {
    let rules = mem::take(&mut object.route.rules).into_iter();
    for (mut rule, numbers) in rules.zip(mem::take(&mut binding.matches)) {
        let all = rule
            .effective_matches()
            .into_owned()
            .into_iter()
            .zip(numbers);
        let (matches, numbers): (Vec<Match>, Vec<u64>) =
            all.filter(|it| select(object, &rule, &it.0)).unzip();
        if !matches.is_empty() {
            rule.matches = matches;
            object.route.rules.push(rule);
            binding.matches.push(numbers);
        }
    }
}

/// Whether a parent has had every host only because it was stored before its listener.
fn gets_first_host(resolver: Resolver<'_>, object: &RouteObject, parent: &Parent) -> bool {
    let listener = resolver.listener(&parent.gateway, &parent.listener);
    parent.hosts.is_empty()
        && object.ports_of(parent).next().is_none()
        && listener.is_some_and(|it| it.host.is_some())
}

/// A listener that is new to the route can replace one that no longer exists, as in a rename.
fn stays_on(resolver: Resolver<'_>, old: &Parent, before: &Route, after: &Route) -> bool {
    let is_missing = resolver.listener(&old.gateway, &old.listener).is_none();
    after.parents.iter().any(|new| {
        let replaces = is_missing && !before.parents.iter().any(|it| it.has_listener_of(new));
        (new.has_listener_of(old) || replaces) && ports::has_hosts_of(new, old)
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

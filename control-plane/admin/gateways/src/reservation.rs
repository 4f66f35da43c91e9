//! Keeps the protected requests of a deleted route for its namespace, which may be about to create it again.

use tidegate_model::gateway::RouteObject;

use crate::{binding::Binding, index::RouteEntry, references::Resolver};

const RESERVATION_MS: u64 = 60 * 60 * 1000;
/// Not of the tag, so that no namespace can use up the reservations of another.
const RESERVATIONS_PER_NAMESPACE: usize = 10_000;

/// Returns what remains of a deleted route: the rules that would still be bound, until the time is up.
pub(crate) fn remainder(
    resolver: Resolver<'_>,
    entry: &RouteEntry,
) -> Option<(RouteObject, Binding)> {
    if entry.has_expired(resolver.now_ms)
        || entry.object.apis.is_empty()
        || exceeds_limit(resolver, &entry.object)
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

fn exceeds_limit(resolver: Resolver<'_>, object: &RouteObject) -> bool {
    let tag = resolver.index.tags.get(&object.route.tag);
    let held = tag.and_then(|it| it.reservations.by_key().get(&object.route.namespace));
    !object.reserved && held.is_some_and(|it| it.len() >= RESERVATIONS_PER_NAMESPACE)
}

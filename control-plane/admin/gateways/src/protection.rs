//! The consents that a rule with an API needs where it overlaps a rule of another namespace.
//!
//! Rules without an API need no check here: edges hold them back for each request.

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use tidegate_model::gateway::{Overlap, Route, overlaps};
use tidegate_state::ApiId;

use crate::{
    binding::{BoundRoute, LAST},
    consents::Consents,
    part::Part,
};

/// A consent without which a rule cannot be bound.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Requirement {
    rule: usize,
    /// Whether the rule begins to protect these requests.
    is_new: bool,
    grantor: Grantor,
    api: ApiId,
    other_api: Option<ApiId>,
    other_namespace: String,
}

/// The API that must allow the namespace of the opposite rule.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Grantor {
    OtherApi,
    OwnApi,
}

/// The requirements of one route, each with the IDs of the routes that cause it.
#[derive(Clone)]
pub(crate) struct Requirements(BTreeMap<Requirement, BTreeSet<String>>);

/// The rules that cannot be bound, by position.
#[derive(Default)]
pub(crate) struct Denials {
    /// Each with the namespace of a rule that it overlaps.
    pub rules: BTreeMap<usize, String>,
    /// The other route and the reason, for those whose denied requests are new.
    pub new: BTreeMap<usize, (String, String)>,
    /// The IDs of all routes that cause them.
    pub routes: BTreeSet<String>,
    /// The APIs of both rules, and the other namespace, for each missing consent.
    consents: BTreeSet<(ApiId, Option<ApiId>, String)>,
}

impl Denials {
    /// Returns a hash of the missing consents and of the requests of the other routes; `None` if nothing is denied.
    ///
    /// Another release may compute another hash, which only publishes a reservation again.
    pub(crate) fn hash<'a>(&self, route: impl Fn(&str) -> Option<BoundRoute<'a>>) -> Option<u64> {
        let mut hasher = DefaultHasher::new();
        (&self.consents, &self.routes).hash(&mut hasher);
        for BoundRoute { object, binding } in self.routes.iter().filter_map(|id| route(id)) {
            binding.hosts.hash(&mut hasher);
            for (rule, numbers) in object.route.rules.iter().zip(&binding.matches) {
                // The others get new numbers whenever their route is published.
                if rule.api.is_none() || object.api_of(rule).is_some() {
                    numbers.hash(&mut hasher);
                }
            }
        }
        (!self.routes.is_empty()).then(|| hasher.finish())
    }
}

impl Requirements {
    /// Compares a route with those of other namespaces. Its requests are new from the number `first_new` on.
    pub(crate) fn of(
        own: BoundRoute<'_>,
        others: &[(&str, BoundRoute<'_>)],
        first_new: u64,
    ) -> Self {
        let (parts, mut found) = (
            LazyCell::new(|| own.parts()),
            BTreeMap::<_, BTreeSet<_>>::new(),
        );
        for &(id, other) in others {
            if overlaps(&other.object.route, &own.object.route).is_empty() {
                continue;
            }
            for theirs in other.parts() {
                for ours in parts.iter() {
                    for requirement in between((own, ours), (other, &theirs), first_new) {
                        found.entry(requirement).or_default().insert(id.to_owned());
                    }
                }
            }
        }
        Self(found)
    }

    /// Returns the rules of `own` that lack a consent. If a caller has edited it, `edit` is the first number of that write.
    pub(crate) fn denials(
        &self,
        own: BoundRoute<'_>,
        consents: &Consents,
        edit: Option<u64>,
    ) -> Denials {
        let (route, mut denials) = (&own.object.route, Denials::default());
        for (requirement, others) in &self.0 {
            if requirement.is_void(&route.tag, consents) {
                continue;
            }
            let rule = requirement.rule;
            let reason = requirement.rejection(route, consents).or_else(|| {
                // A rule is suspended as a whole, so an extension must not give another API a say in its older requests.
                let reason = "whose API could then suspend the whole rule: put the new host or match in another route";
                (own.is_older(rule, edit?) && self.adds_grantor(requirement)).then(|| reason.to_owned())
            });
            if let Some(reason) = reason {
                denials
                    .rules
                    .insert(rule, requirement.other_namespace.clone());
                denials.consents.insert((
                    requirement.api.clone(),
                    requirement.other_api.clone(),
                    requirement.other_namespace.clone(),
                ));
                denials.routes.extend(others.iter().cloned());
                if let Some(other) = others.first().filter(|_| requirement.is_new) {
                    denials.new.entry(rule).or_insert((other.clone(), reason));
                }
            }
        }
        denials
    }

    /// Whether only the new requests of a rule depend on that other API.
    fn adds_grantor(&self, new: &Requirement) -> bool {
        new.is_new
            && new.grantor == Grantor::OtherApi
            && !self
                .0
                .keys()
                .any(|it| !it.is_new && it.rule == new.rule && it.other_api == new.other_api)
    }
}

/// Returns the rules of `own` that may win requests which `other` keeps.
pub(crate) fn preceding(own: BoundRoute<'_>, other: BoundRoute<'_>) -> Vec<Overlap> {
    let mut found = overlaps(&own.object.route, &other.object.route);
    found.retain(|it| it.precedes);
    if found.is_empty() || !other.object.reserved {
        return found;
    }
    // A reservation keeps nothing from a rule with precedence that is bound, or is plain and earlier.
    let (other_parts, mut held_back) = (other.parts(), BTreeSet::new());
    for (number, ours) in own.parts() {
        for (other_number, theirs) in &other_parts {
            for overlap in overlaps(&ours.route, &theirs.route)
                .into_iter()
                .filter(|it| it.precedes)
            {
                let rule = &ours.route.rules[overlap.rule];
                let reserved = (&theirs.route, &theirs.route.rules[overlap.protected_rule]);
                let is_exempt = match rule.api {
                    Some(_) => own.object.api_of(rule).is_some(),
                    None => {
                        number
                            < other
                                .binding
                                .since(*other_number, reserved, (&ours.route, rule))
                    }
                };
                if !is_exempt {
                    held_back.insert((
                        ours.positions[overlap.rule],
                        theirs.positions[overlap.protected_rule],
                    ));
                }
            }
        }
    }
    found.retain(|it| held_back.contains(&(it.rule, it.protected_rule)));
    found
}

/// A route, and one of its parts with its number.
type Side<'a> = (BoundRoute<'a>, &'a (u64, Part));

/// Whether the first of two stored parts lacks a consent because of the second.
pub(crate) fn is_denied(own: Side<'_>, other: Side<'_>, consents: &Consents) -> bool {
    let route = &own.0.object.route;
    between(own, other, LAST)
        .iter()
        .any(|it| !it.is_void(&route.tag, consents) && it.rejection(route, consents).is_some())
}

/// Returns the consents that the first part needs because of the second.
fn between(
    (own, (number, ours)): Side<'_>,
    (other, (other_number, theirs)): Side<'_>,
    first_new: u64,
) -> Vec<Requirement> {
    let mut found = Vec::new();
    if number < other_number && other.binding.inherited.is_empty() {
        return found;
    }
    let reverse = LazyCell::new(|| overlaps(&ours.route, &theirs.route));
    for overlap in overlaps(&theirs.route, &ours.route) {
        let (rule, other_rule) = (
            &ours.route.rules[overlap.protected_rule],
            &theirs.route.rules[overlap.rule],
        );
        let (other_api, is_plain) = (other.object.api_of(other_rule), other_rule.api.is_none());
        let api = rule.api.as_ref().and_then(|it| own.object.apis.get(it));
        let Some(api) = api.filter(|it| is_plain || other_api.is_some_and(|id| id != *it)) else {
            continue;
        };
        let (one, opposite) = ((&ours.route, rule), (&theirs.route, other_rule));
        let since = own.binding.since(*number, one, opposite);
        let other_since = other.binding.since(*other_number, opposite, one);
        let (is_later, is_new) = (since > other_since, since >= first_new);
        let requirement = |grantor: Grantor| Requirement {
            rule: ours.positions[overlap.protected_rule],
            is_new,
            grantor,
            api: api.clone(),
            other_api: other_api.cloned(),
            other_namespace: other.object.route.namespace.clone(),
        };
        // If neither is earlier, the one that would get the requests needs consent.
        let wins_tie = since == other_since
            && reverse.iter().any(|it| {
                it.precedes
                    && (it.protected_rule, it.rule) == (overlap.rule, overlap.protected_rule)
            });
        if wins_tie || (is_later && !is_plain) {
            found.push(requirement(Grantor::OtherApi));
        }
        // Without this consent, edges would take the requests of a plain rule. An earlier API could allow every namespace
        // just to get the requests of later rules, with their keys.
        if is_later && overlap.precedes && (is_plain || is_new) {
            found.push(requirement(Grantor::OwnApi));
        }
    }
    found
}

impl Requirement {
    /// A rule that its own API denies gets no requests, but they stay reserved while that API exists.
    fn is_void(&self, tag: &str, consents: &Consents) -> bool {
        self.other_api
            .as_ref()
            .is_some_and(|api| match self.grantor {
                Grantor::OtherApi => !consents.is_deployed(api),
                Grantor::OwnApi => consents.find(api, tag, &self.other_namespace).is_none(),
            })
    }

    /// Describes the other route, if the consent is missing.
    fn rejection(&self, route: &Route, consents: &Consents) -> Option<String> {
        let denies =
            |api: &ApiId, namespace: &str| consents.find(api, &route.tag, namespace).is_none();
        let (own, other) = (&route.namespace, &self.other_namespace);
        match self.grantor {
            Grantor::OtherApi => denies(self.other_api.as_ref()?, own).then(|| {
                format!("whose API does not allow the namespace {own:?}: use another host or path, or ask for that API's consent")
            }),
            Grantor::OwnApi => denies(&self.api, other).then(|| {
                format!("which is earlier and has precedence: use another host or path, or allow the namespace {other:?} in this rule's API")
            }),
        }
    }
}

//! The consents that a rule with an API needs where it overlaps a rule of another namespace.
//!
//! Rules without an API need no check here: edges hold them back for each request.

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
    hash::{DefaultHasher, Hash as _, Hasher as _},
};

use tidegate_model::gateway::{Route, overlaps};
use tidegate_state::ApiId;

use crate::{
    binding::{BoundRoute, LAST, NEXT},
    consents::Consents,
    host_keys::{HostKeys, shared_hosts},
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

/// The requirements of one route.
#[derive(Clone)]
pub(crate) struct Requirements(BTreeMap<Requirement, Overlapping>);

/// The IDs of the routes that cause a requirement, and the hosts of the rule on which they do.
#[derive(Clone, Default)]
struct Overlapping {
    routes: BTreeSet<String>,
    hosts: HostKeys,
}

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
    /// The position of the rule, and its hosts, for each missing consent.
    hosts: Vec<(usize, HostKeys)>,
}

impl Denials {
    /// Returns whether a rule lacks a consent on the host with this key.
    pub(crate) fn includes(&self, rule: usize, gateway: &str, key: &str) -> bool {
        self.hosts
            .iter()
            .any(|it| it.0 == rule && it.1.contains(gateway, key))
    }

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
            BTreeMap::<_, Overlapping>::new(),
        );
        for &(id, other) in others {
            if overlaps(&other.object.route, &own.object.route).is_empty() {
                continue;
            }
            for theirs in other.parts() {
                for ours in parts.iter() {
                    let hosts = LazyCell::new(|| shared_hosts(&ours.1.route, &theirs.1.route));
                    for requirement in between((own, ours), (other, &theirs), first_new) {
                        let overlapping = found.entry(requirement).or_default();
                        overlapping.routes.insert(id.to_owned());
                        overlapping.hosts.extend(&hosts);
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
        for (requirement, Overlapping { routes, hosts }) in &self.0 {
            if requirement.is_void(&route.tag, consents) {
                continue;
            }
            let rule = requirement.rule;
            let reason = requirement.rejection(route, consents).or_else(|| {
                // All matches of a rule are suspended together, so an extension must not give another API a say in its older requests.
                let reason = "whose API could then suspend the whole rule: put the new match in another route";
                (own.is_older(rule, hosts, edit?) && self.adds_grantor(requirement)).then(|| reason.to_owned())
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
                denials.routes.extend(routes.iter().cloned());
                denials.hosts.push((rule, hosts.clone()));
                if let Some(other) = routes.first().filter(|_| requirement.is_new) {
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
    if *other_number >= NEXT || (number < other_number && other.binding.inherited.is_empty()) {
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

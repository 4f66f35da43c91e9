//! The consents that a rule with an API needs where it overlaps a rule of another namespace.
//!
//! Rules without an API need no check here: edges hold them back for each request.

use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
};

use tidegate_model::gateway::{Route, overlaps};
use tidegate_state::ApiId;

use crate::{binding::BoundRoute, consents::Consents};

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

/// The requirements of one route, each with the ID of a route that causes it.
#[derive(Clone)]
pub(crate) struct Requirements(BTreeMap<Requirement, String>);

/// The rules that cannot be bound, by position.
#[derive(Default)]
pub(crate) struct Denials {
    pub rules: BTreeSet<usize>,
    /// The other route and the reason, for those whose denied requests are new.
    pub new: BTreeMap<usize, (String, String)>,
}

impl Requirements {
    /// Compares a route with those of other namespaces. Its requests are new from the number `first_new` on.
    pub(crate) fn of(
        own: BoundRoute<'_>,
        others: &[(&str, BoundRoute<'_>)],
        first_new: u64,
    ) -> Self {
        let (parts, mut found) = (LazyCell::new(|| own.parts()), BTreeMap::new());
        for &(id, other) in others {
            if overlaps(&other.object.route, &own.object.route).is_empty() {
                continue;
            }
            for (other_number, theirs) in other.parts() {
                for (number, ours) in parts.iter().filter(|it| it.0 >= other_number) {
                    let is_new = *number >= first_new;
                    let mut require = |grantor: Grantor, rule: usize, other_rule: usize| {
                        let other_rule = &theirs.route.rules[other_rule];
                        let other_api = other.object.api_of(other_rule);
                        if let Some(name) = &ours.route.rules[rule].api
                            && let Some(api) = own.object.apis.get(name)
                            && (other_api.is_some() || other_rule.api.is_none())
                        {
                            let requirement = Requirement {
                                rule: ours.positions[rule],
                                is_new,
                                grantor,
                                api: api.clone(),
                                other_api: other_api.cloned(),
                                other_namespace: other.object.route.namespace.clone(),
                            };
                            found.entry(requirement).or_insert_with(|| id.to_owned());
                        }
                    };
                    if *number == other_number {
                        // Neither is earlier, so the one that would get the requests needs consent.
                        let common = overlaps(&ours.route, &theirs.route);
                        for it in common.iter().filter(|it| it.precedes) {
                            require(Grantor::OtherApi, it.rule, it.protected_rule);
                        }
                        continue;
                    }
                    for it in overlaps(&theirs.route, &ours.route) {
                        let is_plain = theirs.route.rules[it.rule].api.is_none();
                        if !is_plain {
                            require(Grantor::OtherApi, it.protected_rule, it.rule);
                        }
                        // Without this consent, edges would take the requests of a plain rule. An earlier API could allow
                        // every namespace just to get the requests of later rules, with their keys.
                        if it.precedes && (is_plain || is_new) {
                            require(Grantor::OwnApi, it.protected_rule, it.rule);
                        }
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
        for (requirement, other) in &self.0 {
            // A rule protects nothing once its API denies its own namespace.
            if let Some(api) = &requirement.other_api
                && consents
                    .find(api, &route.tag, &requirement.other_namespace)
                    .is_none()
            {
                continue;
            }
            let rule = requirement.rule;
            let reason = requirement.rejection(route, consents).or_else(|| {
                // A rule is suspended as a whole, so an extension must not give another API a say in its older requests.
                let reason = "whose API could then suspend the whole rule: put the new host or match in another route";
                (own.is_older(rule, edit?) && self.adds_grantor(requirement)).then(|| reason.to_owned())
            });
            if let Some(reason) = reason {
                denials.rules.insert(rule);
                if requirement.is_new {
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
            && new.other_api.as_ref() != Some(&new.api)
            && !self
                .0
                .keys()
                .any(|it| !it.is_new && it.rule == new.rule && it.other_api == new.other_api)
    }
}

impl Requirement {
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

//! Keeps a rule with an API from taking the requests that a rule of another namespace protects. The first that is bound wins.
//!
//! Later rules that are not bound need no check here: edges hold them back for each request.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_model::gateway::{Overlap, Route, RouteObject, overlaps};
use tidegate_state::ApiId;

use crate::{
    binding::{Binding, BoundRoute, api_of},
    consents::Consents,
};

/// Checks one route, and records in its binding what the result depends on.
pub(crate) struct Protection<'a> {
    pub consents: &'a Consents,
    pub binding: &'a mut Binding,
}

/// The rules that cannot be bound, by position.
#[derive(Default)]
pub(crate) struct Denials {
    pub rules: BTreeSet<usize>,
    /// The reason, for those whose denied requests are new.
    pub new: BTreeMap<usize, String>,
}

impl Denials {
    fn add_new(&mut self, rule: usize, other: &str, cause: &str) {
        let reason = format!("may match requests that the route {other:?} protects, {cause}");
        self.rules.insert(rule);
        self.new.insert(rule, reason);
    }
}

impl Protection<'_> {
    /// Returns whether an API allows the namespace of `route`.
    pub(crate) fn allows(&mut self, api: &ApiId, route: &Route) -> bool {
        let allows = self
            .consents
            .find(api, &route.tag, &route.namespace)
            .is_some();
        self.binding
            .consents
            .insert((api.clone(), route.namespace.clone(), allows));
        allows
    }

    /// Compares each part of a route with what the routes of other namespaces protected before it.
    pub(crate) fn check(
        &mut self,
        object: &RouteObject,
        others: &[(&str, BoundRoute<'_>)],
    ) -> Denials {
        let (binding, mut denials) = (&*self.binding, Denials::default());
        let bound = BoundRoute { object, binding };
        let (parts, old) = (bound.parts(), bound.before(binding.sequence));
        // The rules that depend on the consent of an API, for their old and for their new requests.
        let (mut old_needs, mut new_needs) = (BTreeSet::new(), BTreeMap::new());
        for &(id, other) in others {
            if overlaps(&object.route, &other.object.route).is_empty() {
                continue;
            }
            for (number, part) in &parts {
                let is_new = *number == self.binding.sequence;
                for overlap in overlaps_of_bound(&other.before(*number), part) {
                    self.binding
                        .earlier
                        .insert(id.to_owned(), other.binding.sequence);
                    let rule = overlap.protected_rule;
                    let need = (rule, api_of(other.object, overlap.rule));
                    match self.denial(other.object, object, overlap, is_new) {
                        Some(cause) if is_new => denials.add_new(rule, id, &cause),
                        Some(_) => {
                            denials.rules.insert(rule);
                        }
                        None if is_new => {
                            new_needs.insert(need, id);
                        }
                        None => {
                            old_needs.insert(need);
                        }
                    }
                }
            }
        }
        // A rule is suspended as a whole, so an extension must not give another API a say in its older requests.
        for ((rule, api), id) in new_needs {
            let is_extended =
                !old.parents.is_empty() && old.rules.get(rule).is_some_and(|it| it.api.is_some());
            if is_extended && api != api_of(object, rule) && !old_needs.contains(&(rule, api)) {
                let cause = "whose API could then suspend the whole rule: put the new host or match in another route";
                denials.add_new(rule, id, cause);
            }
        }
        denials
    }

    /// Returns why the rule of `later` in an overlap cannot be bound.
    fn denial(
        &mut self,
        earlier: &RouteObject,
        later: &RouteObject,
        overlap: Overlap,
        is_new: bool,
    ) -> Option<String> {
        let first = api_of(earlier, overlap.rule)?;
        let second = api_of(later, overlap.protected_rule)?;
        if !self.allows(first, &earlier.route) {
            return None;
        }
        if !self.allows(first, &later.route) {
            return Some(format!(
                "whose API does not allow the namespace {:?}: use another host or path, or ask for that API's consent",
                later.route.namespace
            ));
        }
        // The first API could allow every namespace just to get the requests of later rules, with their keys.
        (is_new && overlap.precedes && !self.allows(second, &earlier.route)).then(|| {
            format!(
                "which has precedence: use another host or path, or allow the namespace {:?} in this rule's API",
                earlier.route.namespace
            )
        })
    }
}

fn overlaps_of_bound(earlier: &Route, later: &Route) -> Vec<Overlap> {
    let mut found = overlaps(earlier, later);
    found.retain(|it| {
        earlier
            .rules
            .get(it.rule)
            .is_some_and(|rule| rule.api.is_some())
    });
    found
}

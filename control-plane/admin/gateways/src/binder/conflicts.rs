//! Suspends or rejects the rules of a write that lack a consent.

use std::collections::BTreeSet;

use tidegate_control_admin_core::AdminError;
use tidegate_model::ErrorCode;

use super::write::Binder;
use crate::{
    binding::{BoundRoute, Cause, LAST},
    partial,
    protection::{Denials, Requirements},
    routes_by_host::is_protected,
    stored,
};

/// What the check of a written route needs to know of its past.
pub(super) struct Added {
    /// The positions of the rules that were suspended, or that the manifest marks so.
    pub was_suspended: BTreeSet<usize>,
    /// Whether it may take up superseded matches again. They get new numbers, but do not extend their rule.
    pub was_superseded: bool,
}

impl Binder<'_> {
    /// Suspends the rules of a written route that lack a consent. Fails instead if the caller's edit is the cause.
    pub(super) fn resolve_conflicts(
        &mut self,
        id: &str,
        added: &Added,
        first_new: u64,
        cause: Cause,
    ) -> Result<(), AdminError> {
        let is_edited =
            |rule: &usize| cause == Cause::Stored && !added.was_suspended.contains(rule);
        let edit = (cause == Cause::Stored && !added.was_superseded).then_some(first_new);
        let denials = self.denials(id, first_new, edit);
        if let Some((rule, (other, reason))) = denials.new.iter().find(|it| is_edited(it.0)) {
            let whose = match self.current(other).is_some_and(|it| it.object.reserved) {
                true => "that are still reserved for the",
                false => "of the",
            };
            let other = stored::edited_route(other).unwrap_or(other.as_str());
            return Err(rejection(
                id,
                *rule,
                &format!("may match requests {whose} route {other:?}, {reason}"),
            ));
        }
        if !denials.rules.is_empty() {
            self.suspend(id, denials.rules.keys().copied());
            self.reserve_dropped(id);
        }
        self.release_resumed(id)?;
        self.limit_suspension(id);
        match denials
            .rules
            .into_keys()
            .find(|it| is_edited(it) && self.stops_serving(id, *it))
        {
            Some(rule) => Err(rejection(
                id,
                rule,
                "is suspended on some hosts, and would stop serving the others: remove the suspended hosts, or put the new match in another route",
            )),
            None => Ok(()),
        }
    }

    fn suspend(&mut self, id: &str, rules: impl Iterator<Item = usize>) {
        let Some(Some((object, binding))) = self.written.get_mut(id) else {
            return;
        };
        for rule in rules {
            object.route.rules[rule].suspended = true;
            binding.matches[rule].fill(LAST);
        }
        if let Some(before) = self.resolver.index.route(id)
            && before.object.route.namespace == object.route.namespace
        {
            let kept = BoundRoute { object, binding }.inherit_suspended(before.bound());
            binding.inherited.extend(kept);
        }
    }

    /// Lets the suspended rules of a written route serve the hosts on which they lack no consent.
    fn limit_suspension(&mut self, id: &str) {
        let (binder, latest) = (&*self, stored::id_of_edit(id, self.sequence));
        let reservations = || {
            let earlier = binder.resolver.index.reservations_of_edits(id).into_iter();
            let ids = [&latest].into_iter().chain(earlier.map(|it| it.0));
            ids.filter_map(|id| {
                Some((binder.current(id)?.object, move || {
                    binder.denials(id, LAST, None)
                }))
            })
        };
        let found = self
            .current(id)
            .map(|it| partial::find(it.object, reservations));
        if let (Some(found), Some(Some((object, _)))) = (found, self.written.get_mut(id)) {
            object.partial = found;
        }
    }

    /// Whether the write turns the partial suspension of a rule into a whole one.
    fn stops_serving(&self, id: &str, rule: usize) -> bool {
        let versions = self.resolver.index.route(id).zip(self.current(id));
        versions.is_some_and(|(old, new)| {
            new.object.still_served(rule).is_empty()
                && partial::was_serving(&old.object, &new.object.route.rules[rule])
        })
    }

    fn denials(&self, id: &str, first_new: u64, edit: Option<u64>) -> Denials {
        let Some(own) = self.current(id).filter(|it| is_protected(&it.object.route)) else {
            return Denials::default();
        };
        let route = &own.object.route;
        let tag = self.resolver.index.tags.get(&route.tag);
        let mut ids = tag.map(|it| it.by_host.rivals(route)).unwrap_or_default();
        ids.retain(|it| !self.written.contains_key(*it));
        ids.extend(self.by_host.rivals(route));
        let others = Vec::from_iter(
            ids.into_iter()
                .filter_map(|it| Some((it, self.current(it)?))),
        );
        Requirements::of(own, &others, first_new).denials(own, self.resolver.consents, edit)
    }
}

fn rejection(route: &str, rule: usize, fault: &str) -> AdminError {
    let message = format!("rules[{rule}] of the route {route:?} {fault}");
    AdminError::precondition(ErrorCode::ProtectedRequests, message)
}

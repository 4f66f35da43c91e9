//! Resolves and numbers the routes that a write stores or publishes again.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_access::{decode, encode};
use tidegate_control_admin_core::AdminError;
use tidegate_model::gateway::Route;
use tidegate_state::{Collection as _, DocumentRecord};

use super::{conflicts::Added, write::Binder};
use crate::{
    binding::{Binding, BoundRoute, Cause, Numbers},
    index::RouteEntry,
    ports,
    references::Resolver,
    stored::{self, ROUTE_LOCKS, ROUTES},
};

/// The routes that one write publishes again, and their bytes. No number of routes may make the write of an API too large.
const ROUTES_PER_WRITE: usize = 200;
const BYTES_PER_WRITE: usize = 512 * 1024;

impl Binder<'_> {
    /// Binds as many of these stored routes again as fit into one write. The leader does the rest.
    pub(crate) fn republish(&mut self, ids: BTreeSet<&str>) -> Result<(), AdminError> {
        let Resolver {
            state,
            environment,
            index,
            ..
        } = self.resolver;
        let ids = ids.into_iter().filter(|id| !self.written.contains_key(*id));
        let mut entries = Vec::from_iter(ids.filter_map(|id| Some((id, index.route(id)?))));
        // A plain rule must not reach the new host of a listener before the rules that hold it back. Reservations come last, so
        // that their number does not delay the withdrawal of a consent.
        entries.sort_by_key(|(_, it)| (it.object.reserved, it.object.apis.is_empty()));
        let (mut documents, mut bytes) = (Vec::new(), 0);
        for (id, entry) in entries.into_iter().take(ROUTES_PER_WRITE) {
            match ROUTES.get(state, environment, id)? {
                Some(document) => documents.push(document.value),
                None => self.reserve(id)?,
            }
            // A suspended rule is the latest of all, so only its reservation shows that it can serve again.
            if let Some(origin) = stored::edited_route(id)
                && entry.binding.denials_hash.is_some()
                && !self.written.contains_key(origin)
                && let Some(document) = ROUTES.get(state, environment, origin)?
            {
                bytes += document.value.document.len();
                documents.push(document.value);
            }
            bytes += stored::object_bytes(state, &entry.version.object_hash)?.len();
            // A reservation has these in its object too.
            bytes += 2 * encode(&entry.binding.inherited).len();
            if bytes > BYTES_PER_WRITE {
                break;
            }
        }
        self.bind(&Vec::from_iter(&documents), Cause::Outdated)
    }

    /// Binds routes together. A conflict suspends the rule, or fails if the caller has just added it.
    pub(crate) fn bind(
        &mut self,
        records: &[&DocumentRecord],
        cause: Cause,
    ) -> Result<(), AdminError> {
        let mut by_age = BTreeMap::<u64, BTreeMap<&str, Route>>::new();
        for record in records {
            self.lock(&record.id)?;
            let route = Route::read(&decode(record)?).map_err(AdminError::Invalid)?;
            by_age
                .entry(route.rank.created_ms)
                .or_default()
                .insert(&record.id, route);
        }
        let first_new = self.sequence + 1;
        self.sequence = first_new + by_age.len() as u64;
        let mut added = Vec::new();
        for (new, routes) in (first_new..).zip(by_age.into_values()) {
            let numbers = Numbers {
                new,
                suspended: self.sequence,
            };
            for (id, route) in routes {
                added.push((id, self.add(id, route, numbers, cause)?));
                self.reserve_dropped(id);
            }
        }
        for (id, added) in &added {
            self.resolve_conflicts(id, added, first_new, cause)?;
        }
        Ok(())
    }

    /// Adds a route with no rule suspended.
    fn add(
        &mut self,
        id: &str,
        route: Route,
        numbers: Numbers,
        cause: Cause,
    ) -> Result<Added, AdminError> {
        let Resolver {
            state,
            environment,
            index,
            ..
        } = self.resolver;
        let known = ROUTE_LOCKS.get(state, environment, id)?;
        let known = known.map(|it| decode::<Binding>(&it.value)).transpose()?;
        let mut known = known.unwrap_or_default();
        for (_, reserved) in index.reservations_of_edits(id) {
            for (name, api) in &reserved.binding.apis {
                known
                    .apis
                    .entry(name.clone())
                    .or_insert_with(|| api.clone());
            }
        }
        let (mut object, mut binding) = self.resolver.resolve(route, &known)?;
        let mut before = index.route(id).map(RouteEntry::bound);
        let predecessors = index.predecessors(&object.route).into_iter();
        let predecessors = Vec::from_iter(predecessors.map(RouteEntry::bound));
        if before.is_none()
            && let Some(&predecessor) = predecessors
                .iter()
                .find(|it| it.is_continued_by(&object.route))
        {
            let (resolved, names) = self.resolver.resolve(object.route, predecessor.binding)?;
            (object, binding.apis, before) = (resolved, names.apis, Some(predecessor));
        }
        for rule in &mut object.route.rules {
            let mut rules = before.iter().flat_map(|it| &it.object.route.rules);
            rule.suspended |= rules.any(|it| it.suspended && it.matches == rule.matches);
        }
        object.ports = ports::record(self.resolver, &object.route, before.map(|it| it.object));
        binding.number(&object.route, before, numbers, cause);
        let mut suspended = BTreeSet::new();
        for (position, rule) in object.route.rules.iter_mut().enumerate() {
            suspended.extend(std::mem::take(&mut rule.suspended).then_some(position));
        }
        let bound = BoundRoute {
            object: &object,
            binding: &binding,
        };
        binding.inherited = bound.inherit(&predecessors);
        self.set(id, Some((object, binding)));
        Ok(Added {
            was_suspended: suspended,
            was_superseded: predecessors.iter().any(|it| it.is_superseded()),
        })
    }
}

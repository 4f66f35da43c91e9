//! Binds the rules of routes to their APIs, and publishes the result.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_access::{decode, encode};
use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_model::{
    ErrorCode,
    gateway::{Route, RouteObject},
};
use tidegate_state::{Collection as _, DocumentRecord, ResourceKind, key};

use crate::{
    binding::{Binding, BoundRoute, Cause, LAST, Numbers},
    index::RouteEntry,
    protection::{Denials, Requirements},
    references::Resolver,
    reservation,
    routes_by_host::{RoutesByHost, is_protected},
    stored::{self, ROUTE_LOCKS, ROUTES, publish_op, tag_of},
};

/// The routes that one write publishes again, and their bytes. No number of routes may make the write of an API too large.
const ROUTES_PER_WRITE: usize = 200;
const BYTES_PER_WRITE: usize = 512 * 1024;

/// Binds the routes of one write. Their order in it decides nothing.
pub(crate) struct Binder<'a> {
    resolver: Resolver<'a>,
    /// The routes whose stored versions no longer count; `None` if nothing replaces one.
    written: BTreeMap<String, Option<(RouteObject, Binding)>>,
    by_host: RoutesByHost,
    /// The tags whose routes the write changes.
    locked: BTreeSet<String>,
    /// The highest sequence number in those tags.
    sequence: u64,
    write: PreparedWrite,
}

impl<'a> Binder<'a> {
    pub(crate) fn new(resolver: Resolver<'a>) -> Self {
        Self {
            resolver,
            written: BTreeMap::new(),
            by_host: RoutesByHost::default(),
            locked: BTreeSet::new(),
            sequence: 0,
            write: PreparedWrite::default(),
        }
    }

    /// Begins, reduces or ends the reservation of a deleted route.
    pub(crate) fn reserve(&mut self, id: &str) -> Result<(), AdminError> {
        let Some(entry) = self.resolver.index.route(id) else {
            return Ok(());
        };
        self.lock(id)?;
        let is_awaited = self.resolver.is_awaited(id, &entry.object);
        let remainder = reservation::remainder(self.resolver, entry, is_awaited);
        if remainder.is_none() {
            self.release(id, entry)?;
        }
        self.set(id, remainder);
        Ok(())
    }

    /// Keeps only the former names of renamed APIs, which the manifest of the route may still have.
    fn release(&mut self, id: &str, entry: &RouteEntry) -> Result<(), AdminError> {
        let (resolver, environment) = (self.resolver, self.resolver.environment);
        if entry.object.reserved {
            self.write.ops.push(ROUTE_LOCKS.delete_op(environment, id));
        }
        let (mut binding, mut owners) = (Binding::default(), Vec::new());
        for (name, api) in &entry.object.apis {
            if resolver.allows(api, &entry.object.route)
                && resolver.api(name, None)?.as_ref() != Some(api)
            {
                binding.apis.insert(name.clone(), Some(api.clone()));
                owners.push(key::resource(ResourceKind::Api, environment, api));
            }
        }
        if !owners.is_empty() && stored::edited_route(id).is_none() {
            let record = DocumentRecord {
                owners,
                ..record(id, &binding)
            };
            self.write.ops.push(ROUTE_LOCKS.put_op(environment, record));
        }
        Ok(())
    }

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
        // A plain rule must not reach the new host of a listener before the rules that hold it back.
        entries.sort_by_key(|(_, entry)| entry.object.apis.is_empty());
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
        for (id, was_suspended) in added {
            let denials = self.denials(id, first_new, cause);
            let mut new = denials.new.iter().filter(|_| cause == Cause::Stored);
            if let Some((rule, (other, reason))) = new.find(|it| !was_suspended.contains(it.0)) {
                let whose = match self.current(other).is_some_and(|it| it.object.reserved) {
                    true => "that are still reserved for the",
                    false => "of the",
                };
                let other = stored::edited_route(other).unwrap_or(other.as_str());
                let message = format!(
                    "rules[{rule}] of the route {id:?} may match requests {whose} route {other:?}, {reason}"
                );
                return Err(AdminError::precondition(
                    ErrorCode::ProtectedRequests,
                    message,
                ));
            }
            if !denials.rules.is_empty() {
                self.suspend(id, denials.rules.into_keys());
            }
            // Again, for the rules that are now suspended.
            self.reserve_dropped(id);
            self.release_resumed(id)?;
        }
        Ok(())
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

    /// Reserves the protected requests that a written route has lost.
    fn reserve_dropped(&mut self, id: &str) {
        let versions = self.resolver.index.route(id).zip(self.current(id));
        let dropped =
            versions.and_then(|(old, new)| reservation::dropped(self.resolver, old, new.object));
        if dropped.is_some() {
            self.set(&stored::id_of_edit(id, self.sequence), dropped);
        }
    }

    /// Ends the reservations of a written route whose requests it serves again.
    fn release_resumed(&mut self, route: &str) -> Result<(), AdminError> {
        let resolver = self.resolver;
        for (id, entry) in reservation::of_edits(resolver.index, route) {
            let is_resumed = self
                .current(route)
                .is_some_and(|it| reservation::dropped(resolver, entry, it.object).is_none());
            if is_resumed && self.current(id).is_some() {
                self.release(id, entry)?;
                self.set(id, None);
            }
        }
        Ok(())
    }

    /// Returns the write, which conflicts with any other that changes routes of the same tags.
    pub(crate) fn finish(self) -> PreparedWrite {
        let (environment, mut write) = (self.resolver.environment, self.write);
        for (id, written) in self.written {
            let Some((mut object, binding)) = written else {
                continue;
            };
            let (id, binding) = (id.as_str(), &binding);
            object.sequence = BoundRoute {
                object: &object,
                binding,
            }
            .sequence_numbers();
            let owner = (!object.reserved).then(|| ROUTES.resource_key(environment, id));
            let record = DocumentRecord {
                owners: Vec::from_iter(owner),
                ..record(id, binding)
            };
            write.ops.push(ROUTE_LOCKS.put_op(environment, record));
            write
                .ops
                .push(publish_op(environment, ROUTES.kind, id, &object).into());
        }
        for tag in &self.locked {
            write
                .ops
                .push(ROUTE_LOCKS.put_op(environment, record(tag, &self.sequence)));
        }
        write
    }

    fn lock(&mut self, route: &str) -> Result<(), AdminError> {
        let (environment, tag) = (self.resolver.environment, tag_of(route));
        if self.locked.insert(tag.to_owned()) {
            let (revision, sequence) =
                match ROUTE_LOCKS.get(self.resolver.state, environment, tag)? {
                    Some(lock) => (lock.revision, decode::<u64>(&lock.value)?),
                    None => (0, 0),
                };
            self.sequence = self.sequence.max(sequence);
            self.write
                .preconditions
                .push(ROUTE_LOCKS.precondition(environment, tag, revision));
        }
        Ok(())
    }

    /// Adds a route with no rule suspended. Returns the positions of those that were, or that its manifest marks so.
    fn add(
        &mut self,
        id: &str,
        route: Route,
        numbers: Numbers,
        cause: Cause,
    ) -> Result<BTreeSet<usize>, AdminError> {
        let Resolver {
            state,
            environment,
            index,
            ..
        } = self.resolver;
        let known = ROUTE_LOCKS.get(state, environment, id)?;
        let known = known.map(|it| decode::<Binding>(&it.value)).transpose()?;
        let mut known = known.unwrap_or_default();
        for (_, reserved) in reservation::of_edits(index, id) {
            for (name, api) in &reserved.binding.apis {
                known
                    .apis
                    .entry(name.clone())
                    .or_insert_with(|| api.clone());
            }
        }
        let (mut object, mut binding) = self.resolver.resolve(route, &known)?;
        let mut before = index.route(id).map(RouteEntry::bound);
        let predecessors = index.predecessors(&object.route);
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
        Ok(suspended)
    }

    fn set(&mut self, id: &str, route: Option<(RouteObject, Binding)>) {
        self.by_host.set(id, route.as_ref().map(|it| &it.0.route));
        self.written.insert(id.to_owned(), route);
    }

    /// Returns a route as the write has left it so far.
    fn current(&self, id: &str) -> Option<BoundRoute<'_>> {
        match self.written.get(id) {
            Some(written) => written
                .as_ref()
                .map(|(object, binding)| BoundRoute { object, binding }),
            None => self.resolver.index.route(id).map(RouteEntry::bound),
        }
    }

    fn denials(&self, id: &str, first_new: u64, cause: Cause) -> Denials {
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
        Requirements::of(own, &others, first_new).denials(
            own,
            self.resolver.consents,
            (cause == Cause::Stored).then_some(first_new),
        )
    }
}

fn record(id: &str, content: &impl serde::Serialize) -> DocumentRecord {
    DocumentRecord {
        id: id.to_owned(),
        name: id.to_owned(),
        document: encode(content).into(),
        ..DocumentRecord::default()
    }
}

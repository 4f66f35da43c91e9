//! Binds the rules of the routes that one write changes to their APIs, and publishes the result.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use bytes::Bytes;
use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_control_rights::{decode, encode};
use tidegate_model::gateway::Route;
use tidegate_state::{Collection as _, DocumentRecord, Op, ResourceKind, key};

use crate::{
    binding::Binding,
    references::Resolver,
    sequence::{Cause, number},
    stored::{self, ROUTE_LOCKS, ROUTES, publish_op, tag_of},
};

/// The routes that one write publishes again, and their bytes. No number of routes may make the write of an API too large.
pub(crate) const ROUTES_PER_WRITE: usize = 200;
pub(crate) const BYTES_PER_WRITE: usize = 512 * 1024;

pub(crate) struct Binder<'a> {
    resolver: Resolver<'a>,
    /// The IDs of the routes that the write stores or deletes.
    written: BTreeSet<String>,
    /// The tags of those routes.
    locked: BTreeSet<String>,
    /// The highest sequence number in those tags.
    sequence: u64,
    write: PreparedWrite,
}

impl<'a> Binder<'a> {
    pub(crate) fn new(resolver: Resolver<'a>) -> Self {
        Self {
            resolver,
            written: BTreeSet::new(),
            locked: BTreeSet::new(),
            sequence: 0,
            write: PreparedWrite::default(),
        }
    }

    /// Publishes routes. Of their new matches, those of the route with the lower `rank.createdMs` are earlier.
    pub(crate) fn bind(
        &mut self,
        records: &[&DocumentRecord],
        cause: Cause,
    ) -> Result<(), AdminError> {
        let (environment, mut by_age) = (self.resolver.environment, BTreeMap::<u64, Vec<_>>::new());
        for record in records {
            self.lock(&record.id)?;
            let route = Route::read(&decode(record)?).map_err(AdminError::Invalid)?;
            by_age
                .entry(route.rank.created_ms)
                .or_default()
                .push((record.id.as_str(), route));
        }
        for routes in by_age.into_values() {
            let latest = self.next_number();
            for (id, route) in routes {
                let (mut object, binding) = self.resolver.resolve(route, &self.binding(id)?)?;
                let before = self.resolver.index.route(id).map(|entry| &*entry.object);
                object.sequence = number(&object.route, before, latest, cause);
                self.put(id, &binding, vec![ROUTES.resource_key(environment, id)]);
                self.push(publish_op(environment, ROUTES.kind, id, &object).into());
            }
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
        let ids = ids.into_iter().filter(|id| !self.written.contains(*id));
        let mut entries: Vec<_> = ids.filter_map(|id| Some((id, index.route(id)?))).collect();
        // A rule without an API must not reach the new host of a listener before the protected rules.
        entries.sort_by_key(|(_, entry)| entry.object.apis.is_empty());
        let (mut documents, mut bytes) = (Vec::new(), 0);
        for (id, entry) in entries.into_iter().take(ROUTES_PER_WRITE) {
            documents.extend(
                ROUTES
                    .get(state, environment, id)?
                    .map(|stored| stored.value),
            );
            bytes += stored::object_bytes(state, &entry.version.object_hash)?.len();
            if bytes > BYTES_PER_WRITE {
                break;
            }
        }
        self.bind(&documents.iter().collect::<Vec<_>>(), Cause::Outdated)
    }

    /// Keeps the former names of the renamed APIs of a deleted route, because its manifest may be applied again.
    pub(crate) fn keep_former_names(&mut self, id: &str) -> Result<(), AdminError> {
        self.lock(id)?;
        let (mut kept, mut owners) = (Binding::default(), Vec::new());
        for (name, api) in self.binding(id)?.apis {
            if let Some(api) = api.filter(|api| self.resolver.consents.is_deployed(api))
                && self.resolver.api(&name, None)?.as_ref() != Some(&api)
            {
                owners.push(key::resource(
                    ResourceKind::Api,
                    self.resolver.environment,
                    &api,
                ));
                kept.apis.insert(name, Some(api));
            }
        }
        if !owners.is_empty() {
            self.put(id, &kept, owners);
        }
        Ok(())
    }

    /// Returns a sequence number that is higher than all of the locked tags.
    pub(crate) fn next_number(&mut self) -> u64 {
        self.sequence += 1;
        self.sequence
    }

    /// Adds an operation on a locked route.
    pub(crate) fn push(&mut self, op: Op) {
        self.write.ops.push(op);
    }

    /// Returns the write, which conflicts with any other that changes routes of the same tags.
    pub(crate) fn finish(mut self) -> PreparedWrite {
        let sequence = self.sequence;
        for tag in mem::take(&mut self.locked) {
            self.put(&tag, &sequence, Vec::new());
        }
        self.write
    }

    /// Makes the write conflict with any other that changes routes of this route's tag.
    pub(crate) fn lock(&mut self, route: &str) -> Result<(), AdminError> {
        let (environment, tag) = (self.resolver.environment, tag_of(route));
        self.written.insert(route.to_owned());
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

    fn binding(&self, id: &str) -> Result<Binding, AdminError> {
        stored::binding(self.resolver.state, self.resolver.environment, id)
    }

    fn put(&mut self, id: &str, content: &impl serde::Serialize, owners: Vec<Bytes>) {
        let record = DocumentRecord {
            id: id.to_owned(),
            name: id.to_owned(),
            document: encode(content).into(),
            owners,
            ..DocumentRecord::default()
        };
        self.write
            .ops
            .push(ROUTE_LOCKS.put_op(self.resolver.environment, record));
    }
}

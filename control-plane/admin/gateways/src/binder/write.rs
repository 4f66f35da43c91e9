//! The routes that one write changes, and the operations that publish them.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_access::{decode, encode};
use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_model::gateway::RouteObject;
use tidegate_state::{Collection as _, DocumentRecord};

use crate::{
    binding::{Binding, BoundRoute, NEXT},
    index::RouteEntry,
    references::Resolver,
    routes_by_host::RoutesByHost,
    stored::{ROUTE_LOCKS, ROUTES, publish_op, tag_of},
};

/// Binds the routes of one write. Their order in it decides nothing.
pub(crate) struct Binder<'a> {
    pub(super) resolver: Resolver<'a>,
    /// The routes whose stored versions no longer count; `None` if nothing replaces one.
    pub(super) written: BTreeMap<String, Option<(RouteObject, Binding)>>,
    pub(super) by_host: RoutesByHost,
    /// The tags whose routes the write changes.
    locked: BTreeSet<String>,
    /// The highest sequence number in those tags.
    pub(super) sequence: u64,
    pub(super) write: PreparedWrite,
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

    /// Returns the write, which conflicts with any other that changes routes of the same tags.
    pub(crate) fn finish(mut self) -> PreparedWrite {
        let (environment, mut write) = (self.resolver.environment, self.write);
        for (id, written) in self.written {
            let Some((mut object, mut binding)) = written else {
                continue;
            };
            let next = self.sequence + 1;
            for number in binding
                .matches
                .iter_mut()
                .flatten()
                .filter(|it| **it == NEXT)
            {
                (*number, self.sequence) = (next, next);
            }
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

    pub(super) fn lock(&mut self, route: &str) -> Result<(), AdminError> {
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

    pub(super) fn set(&mut self, id: &str, route: Option<(RouteObject, Binding)>) {
        self.by_host.set(id, route.as_ref().map(|it| &it.0.route));
        self.written.insert(id.to_owned(), route);
    }

    /// Returns a route as the write has left it so far.
    pub(super) fn current(&self, id: &str) -> Option<BoundRoute<'_>> {
        match self.written.get(id) {
            Some(written) => written
                .as_ref()
                .map(|(object, binding)| BoundRoute { object, binding }),
            None => self.resolver.index.route(id).map(RouteEntry::bound),
        }
    }
}

pub(super) fn record(id: &str, content: &impl serde::Serialize) -> DocumentRecord {
    DocumentRecord {
        id: id.to_owned(),
        name: id.to_owned(),
        document: encode(content).into(),
        ..DocumentRecord::default()
    }
}

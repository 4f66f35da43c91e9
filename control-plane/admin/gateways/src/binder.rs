//! Binds the rules of routes to their APIs, and publishes the result.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use tidegate_control_access::{decode, encode};
use tidegate_control_admin_core::{AdminError, PreparedWrite};
use tidegate_model::{
    ErrorCode,
    gateway::{Route, RouteObject, Rule, overlaps},
};
use tidegate_state::{Collection as _, DocumentRecord, derived::DerivedIndex as _};

use crate::{
    binding::{Binding, BoundRoute, SUSPENDED, is_suspended},
    consents::Consents,
    index::RouteEntry,
    plain_rules::{self, PlainRoute},
    protected_routes::{ProtectedRoutes, is_protected},
    protection::{Denials, Protection},
    references::Resolver,
    stored::{self, ROUTE_LOCKS, ROUTES, publish_op, tag_of},
};

/// The routes that one write publishes again, and their bytes. No number of routes may make the write of an API too large.
const ROUTES_PER_WRITE: usize = 200;
const BYTES_PER_WRITE: usize = 512 * 1024;

/// Binds the routes of one write, in their order.
pub(crate) struct Binder<'a> {
    resolver: Resolver<'a>,
    /// The routes whose stored versions no longer count.
    replaced: BTreeSet<String>,
    written: BTreeMap<String, (RouteObject, Binding)>,
    written_protected: ProtectedRoutes,
    /// The highest sequence number of each tag whose bindings the write changes.
    sequences: BTreeMap<String, u64>,
    write: PreparedWrite,
    bytes: usize,
}

impl<'a> Binder<'a> {
    pub(crate) fn new(resolver: Resolver<'a>, deleted: &BTreeSet<&str>) -> Self {
        Self {
            resolver,
            replaced: deleted.iter().copied().map(str::to_owned).collect(),
            written: BTreeMap::new(),
            written_protected: ProtectedRoutes::default(),
            sequences: BTreeMap::new(),
            write: PreparedWrite::default(),
            bytes: 0,
        }
    }

    /// Publishes a route that the write stores, or rejects it.
    pub(crate) fn admit(&mut self, record: &DocumentRecord) -> Result<(), AdminError> {
        let id = record.id.as_str();
        let (object, binding, denials) = self.bind(record)?;
        // A rule that is already suspended must not prevent edits of the others.
        let known = self.resolver.index.route(id);
        let was_suspended = |rule: &Rule| {
            let mut rules = known.into_iter().flat_map(|it| &it.object.route.rules);
            rules.any(|it| is_suspended(it) && it.matches == rule.matches)
        };
        for (index, reason) in denials.new {
            if !object.route.rules.get(index).is_some_and(was_suspended) {
                let message = format!("rules[{index}] of the route {id:?} {reason}");
                return Err(AdminError::precondition(
                    ErrorCode::ProtectedRequests,
                    message,
                ));
            }
        }
        self.publish(id, &object);
        self.store(id, object, binding);
        Ok(())
    }

    /// Binds as many of these stored routes again as fit into one write. The leader does the rest.
    pub(crate) fn republish(&mut self, mut ids: BTreeSet<&str>) -> Result<(), AdminError> {
        let Resolver {
            state,
            environment,
            index,
        } = self.resolver;
        ids.retain(|id| !self.replaced.contains(*id));
        for id in ids.into_iter().take(ROUTES_PER_WRITE) {
            let (Some(entry), Some(document)) =
                (index.route(id), ROUTES.get(state, environment, id)?)
            else {
                continue;
            };
            let (object, mut binding, _) = self.bind(&document.value)?;
            if object == stored::object::<RouteObject>(state, &entry.version.object_hash)? {
                // Otherwise two routes could outdate each other for ever.
                binding.sequence = entry.binding.sequence;
            } else {
                self.publish(id, &object);
            }
            self.store(id, object, binding);
            let unchanged = ROUTES.precondition(environment, id, entry.version.document_revision);
            self.write.preconditions.push(unchanged);
            if self.bytes > BYTES_PER_WRITE {
                break;
            }
        }
        Ok(())
    }

    /// Returns the write, which conflicts with any other that binds routes of the same tags.
    pub(crate) fn finish(self) -> Result<PreparedWrite, AdminError> {
        let (environment, mut write) = (self.resolver.environment, self.write);
        for tag in self.sequences.keys() {
            let lock = ROUTE_LOCKS.get(self.resolver.state, environment, tag)?;
            let revision = lock.map_or(0, |lock| lock.revision);
            write
                .preconditions
                .push(ROUTE_LOCKS.precondition(environment, tag, revision));
            write
                .ops
                .push(ROUTE_LOCKS.put_op(environment, empty_record(tag)));
        }
        Ok(write)
    }

    fn bind(
        &mut self,
        record: &DocumentRecord,
    ) -> Result<(RouteObject, Binding, Denials), AdminError> {
        let route = Route::read(&decode(record)?).map_err(AdminError::Invalid)?;
        let (id, resolver) = (record.id.as_str(), self.resolver);
        let mut object = RouteObject {
            route,
            apis: BTreeMap::new(),
        };
        self.replaced.insert(id.to_owned());
        if !is_protected(&object.route) {
            return Ok((object, Binding::default(), Denials::default()));
        }
        let known = resolver.index.route(id).map(RouteEntry::bound);
        let mut binding = Binding::new(&object.route, known, self.next_sequence(tag_of(id)));
        let consents: Arc<Consents> = Consents::of(resolver.state, resolver.environment)?;
        let mut protection = Protection {
            consents: &consents,
            binding: &mut binding,
        };
        for name in BTreeSet::from_iter(object.route.apis()) {
            let kept = known.and_then(|it| it.binding.apis.get(name)?.as_ref());
            let api = resolver.resolve(name, kept)?;
            if let Some(api) = &api
                && protection.allows(api, &object.route)
            {
                object.apis.insert(name.to_owned(), api.clone());
            }
            protection.binding.apis.insert(name.to_owned(), api);
        }
        let mut denials = protection.check(&object, &self.foreign(&object.route));
        let (before, plain) = (
            known.map(|it| it.binding),
            self.foreign_plain(&object.route),
        );
        plain_rules::check(&mut protection, &object, before, &plain, &mut denials);
        for (index, rule) in object.route.rules.iter_mut().enumerate() {
            if denials.rules.contains(&index) {
                rule.api = Some(SUSPENDED.to_owned());
            }
        }
        Ok((object, binding, denials))
    }

    fn next_sequence(&mut self, tag: &str) -> u64 {
        let index = self.resolver.index.tags.get(tag);
        let last = self.sequences.entry(tag.to_owned()).or_insert_with(|| {
            let routes = index.into_iter().flat_map(|it| it.routes.values());
            routes
                .map(|it| it.binding.highest_number())
                .max()
                .unwrap_or(0)
        });
        *last += 1;
        *last
    }

    /// Returns the routes of other namespaces that name an API on a host of `route`, as the write has left them so far.
    fn foreign(&self, route: &Route) -> Vec<(&str, BoundRoute<'_>)> {
        let tag = self.resolver.index.tags.get(&route.tag);
        let mut others = tag
            .map(|it| it.foreign_protected(route))
            .unwrap_or_default();
        others.retain(|(id, _)| !self.replaced.contains(*id));
        for id in self.written_protected.sharing_hosts(route) {
            if let Some((object, binding)) = self.written.get(id)
                && object.route.namespace != route.namespace
            {
                others.push((id.as_str(), BoundRoute { object, binding }));
            }
        }
        others
    }

    /// Returns the routes of other namespaces that overlap `route` and have a rule without an API, as the write has left them so far.
    fn foreign_plain(&self, route: &Route) -> Vec<PlainRoute<'_>> {
        let index = self.resolver.index;
        let known = index
            .tags
            .get(&route.tag)
            .into_iter()
            .flat_map(|it| &it.routes);
        known
            .filter(|(id, _)| !self.replaced.contains(id.as_str()))
            .map(|(id, entry)| (id, &entry.object.route))
            .chain(self.written.iter().map(|(id, it)| (id, &it.0.route)))
            .filter(|&(_, other)| {
                other.tag == route.tag
                    && other.namespace != route.namespace
                    && other.rules.iter().any(|rule| rule.api.is_none())
                    && !overlaps(other, route).is_empty()
            })
            .map(|(id, other)| PlainRoute {
                id: id.as_str(),
                revision: index.route(id).map_or(0, |it| it.version.document_revision),
                route: other,
            })
            .collect()
    }

    fn publish(&mut self, id: &str, object: &RouteObject) {
        let op = publish_op(self.resolver.environment, ROUTES.kind, id, object);
        self.bytes += op.object.len();
        self.write.ops.push(op.into());
    }

    fn store(&mut self, id: &str, object: RouteObject, binding: Binding) {
        let (environment, known) = (self.resolver.environment, self.resolver.index.route(id));
        if is_protected(&object.route) || known.is_some_and(|it| is_protected(&it.object.route)) {
            let record = DocumentRecord {
                document: encode(&binding).into(),
                owners: vec![ROUTES.resource_key(environment, id)],
                ..empty_record(id)
            };
            self.bytes += record.document.len();
            self.write.ops.push(ROUTE_LOCKS.put_op(environment, record));
            self.written_protected.set(id, Some(&object.route));
        }
        self.written.insert(id.to_owned(), (object, binding));
    }
}

fn empty_record(id: &str) -> DocumentRecord {
    DocumentRecord {
        id: id.to_owned(),
        name: id.to_owned(),
        ..DocumentRecord::default()
    }
}

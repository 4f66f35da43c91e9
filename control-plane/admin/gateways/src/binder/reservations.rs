//! Begins and ends the reservations of a write.

use tidegate_control_admin_core::AdminError;
use tidegate_state::{Collection as _, DocumentRecord, ResourceKind, key};

use super::write::{Binder, record};
use crate::{
    binding::Binding,
    index::RouteEntry,
    reservation,
    stored::{self, ROUTE_LOCKS},
};

impl Binder<'_> {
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

    /// Reserves the protected requests that a written route has lost, also under its former name.
    pub(super) fn reserve_dropped(&mut self, id: &str) {
        let Some(new) = self.current(id).map(|it| it.object) else {
            return;
        };
        let dropped = match self.resolver.index.route(id) {
            Some(old) => reservation::dropped(self.resolver, old, new),
            None if new.route.rules.iter().any(|it| it.suspended) => {
                reservation::adopted(self.resolver, new)
            }
            None => None,
        };
        if dropped.is_some() {
            self.set(&stored::id_of_edit(id, self.sequence), dropped);
        }
    }

    /// Ends the reservations of a written route whose requests it serves again.
    pub(super) fn release_resumed(&mut self, route: &str) -> Result<(), AdminError> {
        let resolver = self.resolver;
        for (id, entry) in resolver.index.reservations_of_edits(route) {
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
}

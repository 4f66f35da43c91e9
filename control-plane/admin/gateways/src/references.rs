//! Resolves the APIs that rules name.

use std::collections::BTreeSet;

use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_state::{ApiId, EnvironmentId, StateReader, derived::DerivedIndex as _, query};

use crate::{
    binding::Binding,
    consents::Consents,
    index::{Reference, RoutingIndex},
    stored::tag_of,
};

#[derive(Clone, Copy)]
pub(crate) struct Resolver<'a> {
    /// Has the APIs as the write leaves them.
    pub state: &'a dyn StateReader,
    pub environment: &'a EnvironmentId,
    /// Has the routes as they are before the write.
    pub index: &'a RoutingIndex,
}

impl<'a> Resolver<'a> {
    /// A reference keeps its API through a rename, so that another team cannot take the requests along with the old name.
    pub(crate) fn resolve(
        self,
        name: &str,
        known: Option<&ApiId>,
    ) -> Result<Option<ApiId>, AdminError> {
        let deployed = |id: &ApiId| -> Result<Option<ApiId>, AdminError> {
            Ok(query::live(self.state, self.environment, "api", id)?.map(|_| id.clone()))
        };
        if let Some(kept) = known.map_or(Ok(None), deployed)? {
            return Ok(Some(kept));
        }
        let found = lookup::existing(lookup::api(self.state, self.environment, name))?;
        found.map_or(Ok(None), |api| deployed(&api.value.id))
    }

    /// Returns the routes with a selected reference that now resolves differently, and those whose binding is not current.
    pub(crate) fn outdated(
        self,
        select: impl Fn(&Reference) -> bool,
    ) -> Result<BTreeSet<&'a str>, AdminError> {
        let mut outdated = BTreeSet::new();
        for (reference, routes) in self.index.references.by_key() {
            if select(reference)
                && self.resolve(&reference.name, reference.id.as_ref())? != reference.id
            {
                outdated.extend(routes.iter().map(String::as_str));
            }
        }
        if self.index.references.by_key().is_empty() {
            return Ok(outdated);
        }
        let consents = Consents::of(self.state, self.environment)?;
        for (id, entry) in self.index.tags.values().flat_map(|it| &it.routes) {
            if !self.is_current(tag_of(id), &entry.binding, &consents) {
                outdated.insert(id.as_str());
            }
        }
        Ok(outdated)
    }

    /// Whether the consents and the earlier routes that decided a binding are unchanged.
    fn is_current(self, tag: &str, binding: &Binding, consents: &Consents) -> bool {
        binding.consents.iter().all(|(api, namespace, allowed)| {
            consents.find(api, tag, namespace).is_some() == *allowed
        }) && binding.earlier.iter().all(|(id, sequence)| {
            self.index
                .route(id)
                .is_some_and(|it| it.binding.sequence == *sequence)
        }) && binding.plain.iter().all(|(id, plain)| {
            self.index
                .route(id)
                .is_some_and(|it| it.version.document_revision == plain.revision)
        })
    }
}

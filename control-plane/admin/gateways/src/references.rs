//! Resolves the APIs that rules name.

use std::collections::BTreeSet;

use tidegate_control_admin_core::{AdminError, PreparedWrite, lookup};
use tidegate_model::gateway::{Route, RouteObject};
use tidegate_state::{ApiId, Collection as _, EnvironmentId, StateReader, query};

use crate::{
    index::{Reference, RoutingIndex},
    stored::{ROUTES, object, publish_op},
};

/// The routes that one write publishes again, and their bytes. No number of routes may make the write of an API too large.
const ROUTES_PER_WRITE: usize = 200;
const BYTES_PER_WRITE: usize = 512 * 1024;

#[derive(Clone, Copy)]
pub(crate) struct Resolver<'a> {
    /// Has the APIs as the write leaves them.
    pub state: &'a dyn StateReader,
    pub environment: &'a EnvironmentId,
    /// Has the routes as they are before the write.
    pub index: &'a RoutingIndex,
}

impl<'a> Resolver<'a> {
    /// Returns the object for a new version of the route `id`.
    pub(crate) fn object(self, id: &str, route: Route) -> Result<RouteObject, AdminError> {
        let (stored, mut apis) = (self.index.route(id), Vec::new());
        for name in BTreeSet::from_iter(route.apis()) {
            let known = stored.and_then(|it| it.object.apis.get(name));
            apis.extend(self.resolve(name, known)?.map(|id| (name.to_owned(), id)));
        }
        Ok(RouteObject {
            route,
            apis: apis.into_iter().collect(),
        })
    }

    /// A reference keeps its API through a rename, so that another team cannot take the requests along with the old name.
    fn resolve(self, name: &str, known: Option<&ApiId>) -> Result<Option<ApiId>, AdminError> {
        let deployed = |id: &ApiId| -> Result<Option<ApiId>, AdminError> {
            Ok(query::live(self.state, self.environment, "api", id)?.map(|_| id.clone()))
        };
        if let Some(kept) = known.map_or(Ok(None), deployed)? {
            return Ok(Some(kept));
        }
        let found = lookup::existing(lookup::api(self.state, self.environment, name))?;
        found.map_or(Ok(None), |api| deployed(&api.value.id))
    }

    /// Returns the routes with a selected reference that no longer resolves as edges have it.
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
        Ok(outdated)
    }

    /// Publishes as many of these routes again as fit into one write. The leader does the rest.
    pub(crate) fn republish(self, ids: &BTreeSet<&str>) -> Result<PreparedWrite, AdminError> {
        let (mut write, mut bytes) = (PreparedWrite::default(), 0);
        let routes = ids
            .iter()
            .filter_map(|id| Some((*id, &self.index.route(id)?.version)));
        for (id, version) in routes.take(ROUTES_PER_WRITE) {
            let stored: RouteObject = object(self.state, &version.object_hash)?;
            let op = publish_op(
                self.environment,
                ROUTES.kind,
                id,
                &self.object(id, stored.route)?,
            );
            bytes += op.object.len();
            write.ops.push(op.into());
            let unchanged = ROUTES.precondition(self.environment, id, version.document_revision);
            write.preconditions.push(unchanged);
            if bytes > BYTES_PER_WRITE {
                break;
            }
        }
        Ok(write)
    }
}

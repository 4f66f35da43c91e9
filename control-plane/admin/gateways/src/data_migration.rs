//! Ends the suspensions and reservations that release 0.3.0 has stored.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, PreparedWrite, paging};
use tidegate_control_rights::{decode, encode};
use tidegate_model::{
    data_migration::{UNNUMBERED, current_route, remove_suspensions},
    gateway::RouteObject,
};
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, StateReader,
    derived::DerivedIndex as _,
    query::{self, LiveObject},
};

use crate::{
    binder::{BYTES_PER_WRITE, Binder, ROUTES_PER_WRITE},
    consents::Consents,
    index::RoutingIndex,
    references::Resolver,
    stored::{self, ROUTE_LOCKS, ROUTES, publish_op},
};

/// A published route of which something is in the earlier form.
struct Outdated {
    id: String,
    /// In the current form, except that it can have [`UNNUMBERED`] matches.
    object: RouteObject,
    /// `None` for a reservation.
    document: Option<DocumentRecord>,
}

/// Prepares the next write that converts routes of an environment. `None` when all have the current form.
pub fn migrate_routes(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Option<PreparedWrite>, AdminError> {
    let mut routes = outdated(state, environment)?;
    if routes.is_empty() {
        return Ok(None);
    }
    routes.sort_by_key(|route| route.object.route.rank.created_ms);
    let consents = Consents::of(state, environment)?;
    // The real index can read only the current form.
    let index = RoutingIndex::default();
    let gateways = BTreeMap::new();
    let mut binder = Binder::new(Resolver {
        state,
        consents: &consents,
        environment,
        index: &index,
        gateways: &gateways,
    });
    let mut numbers_by_age = BTreeMap::new();
    let mut bytes = 0;
    for mut route in routes.into_iter().take(ROUTES_PER_WRITE) {
        binder.lock(&route.id)?;
        let Some(mut record) = route.document else {
            binder.push(ROUTE_LOCKS.delete_op(environment, &route.id));
            binder.keep_former_names(&route.id)?;
            continue;
        };
        bytes += 2 * record.document.len();
        let mut document: Value = decode(&record)?;
        if !remove_suspensions(&mut document).is_empty() {
            record.document = encode(&document).into();
            binder.push(ROUTES.put_op_keeping_actor(environment, record));
        }
        let age = (
            stored::tag_of(&route.id).to_owned(),
            route.object.route.rank.created_ms,
        );
        let latest = *numbers_by_age
            .entry(age)
            .or_insert_with(|| binder.next_number());
        let numbers = route.object.sequence.matches.iter_mut().flatten();
        for number in numbers.filter(|number| **number == UNNUMBERED) {
            *number = latest;
        }
        binder.push(publish_op(environment, ROUTES.kind, &route.id, &route.object).into());
        if bytes > BYTES_PER_WRITE {
            break;
        }
    }
    Ok(Some(binder.finish()))
}

fn outdated(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<Outdated>, AdminError> {
    let mut found = Vec::new();
    for LiveObject { id, record, .. } in published_routes(state, environment)? {
        let document = ROUTES.get(state, environment, &id)?;
        let document = document.map(|stored| stored.value);
        let hash = &record.object_hash;
        let object = match (
            current_route(&stored::object_bytes(state, hash)?),
            &document,
        ) {
            (Some(converted), _) => converted,
            (None, Some(stored)) if remove_suspensions(&mut decode(stored)?).is_empty() => continue,
            (None, _) => stored::object(state, hash)?,
        };
        found.push(Outdated {
            id,
            object,
            document,
        });
    }
    Ok(found)
}

/// Includes the reservations, which have no document.
fn published_routes(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<LiveObject>, AdminError> {
    let mut published = Vec::new();
    paging::for_each(
        |after| query::live_objects(state, environment, after, query::PAGE_MAX),
        |object| published.extend((object.kind == ROUTES.kind).then_some(object)),
    )?;
    Ok(published)
}

//! Names for the ids in the keys of counters.

use std::collections::{HashMap, hash_map::Entry};

use tidegate_control_quota::KeyParts;
use tidegate_proto::admin::v1::Quota;
use tidegate_state::{Applications, Collection as _, StateReader, query};

use crate::{Fault, lookup, subscriptions::plan_names};

/// Fills `name` and `api_name`. An id whose plan or subscription is gone stays as it is.
pub(super) fn add_names(state: &dyn StateReader, quotas: &mut [Quota]) -> Result<(), Fault> {
    let mut plans = HashMap::new();
    for quota in quotas {
        let (environment, parts) = (&quota.environment, KeyParts::of(&quota.key));
        let (api_name, plan_name) = match plans.entry(parts.plan.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(api_and_plan(state, environment, parts.plan)?),
        };
        let client = match parts.subscription {
            Some(id) => format!("/{}", client(state, environment, id)?),
            None => String::new(),
        };
        quota.name = format!("{plan_name}{client}{}", parts.rest);
        quota.api_name.clone_from(api_name);
    }
    Ok(())
}

fn api_and_plan(
    state: &dyn StateReader,
    environment: &str,
    plan: &str,
) -> Result<(String, String), Fault> {
    let Some(api) = query::api_of_plan(state, environment, plan)? else {
        return Ok((String::new(), plan.to_owned()));
    };
    let name = plan_names(&lookup::offer(&api.value)?).remove(plan);
    Ok((api.value.name, name.unwrap_or_else(|| plan.to_owned())))
}

/// The name of a subscription's application. On a plan without keys `id` is an address, and is returned as it is.
fn client(state: &dyn StateReader, environment: &str, id: &str) -> Result<String, Fault> {
    let application = match query::subscription(state, environment, id)? {
        Some(found) => Applications.get(state, environment, &found.value.application_id)?,
        None => None,
    };
    Ok(application.map_or_else(|| id.to_owned(), |found| found.value.name))
}

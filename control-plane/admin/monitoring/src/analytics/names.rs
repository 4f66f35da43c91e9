//! The current names of the APIs, applications and plans in a result.

use std::collections::{BTreeSet, HashMap};

use tidegate_control_admin_core::{AdminError, DraftSummary};
use tidegate_model::{
    check_name,
    gateway::{GATEWAY_KIND, KEYLESS_API_PREFIX},
};
use tidegate_proto::analytics::v1::{Dimension, LogRecord};
use tidegate_state::{ApiId, ApplicationId, EnvironmentId, PlanId, StateReader, query};

/// Returns the name of a value of `dimension` in the first of `environments` that has it.
pub(super) fn find(
    state: &dyn StateReader,
    environments: &[EnvironmentId],
    dimension: Dimension,
    id: &str,
) -> Result<Option<String>, AdminError> {
    // Edges report it, and it may be no valid key.
    if id.is_empty() || check_name(id).is_err() {
        return Ok(None);
    }
    let mut found = environments.iter().map(|environment| {
        Ok(match dimension {
            Dimension::Api | Dimension::Plan if gateway_tags(state, environment, id)?.is_some() => {
                Some(id.to_owned())
            }
            Dimension::Api => {
                query::api(state, environment, &ApiId::unchecked(id))?.map(|api| api.value.name)
            }
            Dimension::Application => {
                query::application(state, environment, &ApplicationId::unchecked(id))?
                    .map(|found| found.value.name)
            }
            Dimension::Plan => plan(state, environment, &PlanId::unchecked(id))?,
            _ => None,
        })
    });
    found.find_map(Result::transpose).transpose()
}

/// Returns the sharding tags of a gateway, if `id` is that of its keyless API, which exists only on edges.
pub(super) fn gateway_tags(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
) -> Result<Option<Vec<String>>, AdminError> {
    let name = id.strip_prefix(KEYLESS_API_PREFIX);
    let Some(name) = name.filter(|name| check_name(name).is_ok()) else {
        return Ok(None);
    };
    Ok(query::live(state, environment, GATEWAY_KIND, name)?.map(|live| live.value.tags))
}

fn plan(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &PlanId,
) -> Result<Option<String>, AdminError> {
    let Some(api) = query::api_of_plan(state, environment, id)? else {
        return Ok(None);
    };
    let draft = DraftSummary::of(&api.value)?;
    Ok(draft.plan_name(id).map(str::to_owned))
}

/// Returns the names of what records refer to, by ID.
pub(super) fn of_records(
    state: &dyn StateReader,
    environments: &[EnvironmentId],
    records: &[LogRecord],
) -> Result<HashMap<String, String>, AdminError> {
    let ids = records.iter().flat_map(|record| {
        [
            (Dimension::Api, &record.api_id),
            (Dimension::Application, &record.application_id),
            (Dimension::Plan, &record.plan_id),
        ]
    });
    let mut names = HashMap::new();
    for (dimension, id) in ids.collect::<BTreeSet<_>>() {
        names.extend(find(state, environments, dimension, id)?.map(|name| (id.clone(), name)));
    }
    Ok(names)
}

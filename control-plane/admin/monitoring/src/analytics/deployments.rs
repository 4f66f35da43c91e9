//! The deployments to mark on the time axis of a series.

use std::cmp::Reverse;

use tidegate_control_access::Principal;
use tidegate_control_admin_core::{AdminError, lookup, lookup::existing, paging};
use tidegate_model::access::Permission;
use tidegate_proto::admin::v1::DeploymentMarker;
use tidegate_state::{ApiRecord, StateReader, query};

use super::scope::Scope;

const MARKERS_MAX: usize = 100;

/// Returns the newest deployments in a range, of the APIs of a scope that the caller may read.
pub(super) fn markers(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    scope: &Scope,
    (from_ms, to_ms): (u64, u64),
) -> Result<Vec<DeploymentMarker>, AdminError> {
    let mut markers = Vec::new();
    for environment in &scope.environments {
        let visible = principal.visible_apis(environment, Permission::Definition)?;
        let mut apis = Vec::new();
        let mut add = |api: ApiRecord| {
            apis.extend(visible.contains(&api.id).then_some((
                api.id,
                api.name,
                api.deployed_number,
            )));
        };
        for id in &scope.filter.apis {
            if let Some(api) = existing(lookup::api(state, environment, id))? {
                add(api.value);
            }
        }
        if scope.filter.apis.is_empty() {
            let list =
                |after: Option<&str>| query::apis(state, environment, after, query::PAGE_MAX);
            paging::for_each(list, |api| add(api.value))?;
        }
        for (id, name, newest) in apis {
            for number in (1..=newest).rev() {
                let found = query::deployment(state, environment, &id, number)?;
                let Some(record) = found.filter(|record| record.created_ms >= from_ms) else {
                    break;
                };
                markers.extend((record.created_ms < to_ms).then(|| DeploymentMarker {
                    time_ms: record.created_ms,
                    api_id: id.to_string(),
                    api_name: name.clone(),
                    number,
                    label: record.label,
                }));
            }
        }
    }
    markers.sort_by_key(|marker| Reverse(marker.time_ms));
    markers.truncate(MARKERS_MAX);
    Ok(markers)
}

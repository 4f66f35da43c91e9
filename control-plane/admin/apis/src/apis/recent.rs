//! The newest deployments of an environment.

use std::cmp::Reverse;

use tidegate_control_access::Principal;
use tidegate_control_admin_core::{AdminError, lookup, paging};
use tidegate_model::access::Permission;
use tidegate_proto::admin::v1::RecentDeployment;
use tidegate_state::{EnvironmentId, StateReader, query};

use crate::deployments;

const COUNT_DEFAULT: u32 = 10;
const COUNT_MAX: u32 = 50;

/// Returns the newest deployments of the APIs that the caller may read, newest first.
pub(super) fn list(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    requested: u32,
) -> Result<Vec<RecentDeployment>, AdminError> {
    lookup::environment(state, environment)?;
    let count = if requested == 0 {
        COUNT_DEFAULT
    } else {
        requested.min(COUNT_MAX)
    };
    let count = usize::try_from(count).unwrap_or_default();
    let visible = principal.visible_apis(environment, Permission::Definition)?;
    let mut apis = Vec::new();
    paging::for_each(
        |after| query::apis(state, environment, after, query::PAGE_MAX),
        |api| {
            apis.extend(visible.contains(&api.value.id).then_some((
                api.value.id,
                api.value.name,
                api.value.deployed_number,
            )))
        },
    )?;
    let mut newest = Vec::new();
    for (id, name, live) in apis {
        newest.extend(
            query::deployment(state, environment, &id, live)?
                .map(|record| (record.revision, id, name, live)),
        );
    }
    // Only the APIs that were deployed last can have any of the last deployments.
    newest.sort_by_key(|(revision, ..)| Reverse(*revision));
    let mut found = Vec::new();
    for (_, id, name, live) in newest.into_iter().take(count) {
        for number in (1..=live).rev().take(count) {
            found.extend(
                query::deployment(state, environment, &id, number)?
                    .map(|record| (name.clone(), deployments::deployment(&record, live))),
            );
        }
    }
    found.sort_by_key(|(_, deployment)| Reverse(deployment.revision));
    Ok(found
        .into_iter()
        .take(count)
        .map(|(api_name, deployment)| RecentDeployment {
            api_name,
            deployment: Some(deployment),
        })
        .collect())
}

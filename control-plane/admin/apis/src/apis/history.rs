//! The deployments of an API, and the differences between them.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, diff::unified_diff, lookup, masks::masked_versions};
use tidegate_model::{Kind, deployment::differences};
use tidegate_proto::admin::v1::{
    CompareApiRequest, CompareApiResponse, Difference, ListDeploymentsRequest,
    ListDeploymentsResponse,
};
use tidegate_state::{ApiRecord, EnvironmentId, StateReader};

use super::definition::deployed_part;
use crate::deployments::{History, deployments};

pub(super) fn list(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &ListDeploymentsRequest,
    revision: u64,
) -> Result<ListDeploymentsResponse, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let api = &stored.value;
    let history = History {
        environment,
        owner: &api.id,
        live: api.deployed_number,
    };
    deployments(
        state,
        history,
        request.page_size,
        &request.page_token,
        revision,
    )
}

pub(super) fn compare(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &CompareApiRequest,
) -> Result<CompareApiResponse, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let from = definition(state, environment, &stored.value, request.from)?;
    let to = definition(state, environment, &stored.value, request.to)?;
    let (from, to) = masked_versions(Kind::Api, &from, &to);
    let json = |value: &Option<Value>| value.as_ref().map(Value::to_string).unwrap_or_default();
    let differences = differences(&from, &to)
        .into_iter()
        .map(|difference| Difference {
            from: json(&difference.from),
            to: json(&difference.to),
            path: difference.path,
        })
        .collect();
    let side = |number: u64| match number {
        0 => "draft".to_owned(),
        number => format!("deployment {number}"),
    };
    let text = unified_diff(&from, &to, &side(request.from), &side(request.to));
    Ok(CompareApiResponse { differences, text })
}

/// Returns the definition of deployment `number`, or the deployable part of the draft if it is 0.
fn definition(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiRecord,
    number: u64,
) -> Result<Value, AdminError> {
    if number == 0 {
        return Ok(deployed_part(&lookup::document(api)?));
    }
    let record = lookup::deployment(state, environment, api, number)?;
    Ok(lookup::object(state, &record.object_hash)?.definition)
}

//! Prepares the deletion of an API.

use tidegate_control_admin_core::{AdminError, DraftSummary, PreparedWrite, etag, lookup};
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::DeleteApiRequest;
use tidegate_state::{EnvironmentId, ResourceKind, StateReader, op::DeleteApi};

pub(super) fn delete(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &DeleteApiRequest,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, &request.api)?;
    let record = &stored.value;
    let resource = format!("API {:?}", record.name);
    let current = etag::of_api(record, record.started);
    etag::check(&resource, current, &request.if_match)?;
    if !request.close_plans {
        if record.started && record.deployed_number > 0 {
            return Err(AdminError::precondition(
                ErrorCode::ApiStarted,
                "stop the API first, or close its plans",
            ));
        }
        let plans = DraftSummary::of(record)?.plans;
        let live = plans.into_iter().filter(|plan| plan.stage.is_live());
        let names: Vec<_> = live.map(|plan| plan.name).collect();
        if !names.is_empty() {
            return Err(AdminError::precondition(
                ErrorCode::PlanOpen,
                format!("close these plans first: {}", names.join(", ")),
            ));
        }
    }
    let mut write = PreparedWrite::default();
    write.require_revision(ResourceKind::Api, environment, &record.id, stored.revision);
    let op = DeleteApi {
        environment: environment.to_owned(),
        id: record.id.clone(),
    };
    write.ops.push(op.into());
    Ok(write)
}

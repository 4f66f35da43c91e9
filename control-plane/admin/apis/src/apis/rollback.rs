//! Prepares the writes that restore a draft from an earlier deployment. Nothing is proposed here.

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    definition::{PlanStage, plan_id, plan_name, plans_of},
    lookup,
    resource::DeploymentAnnotation,
};
use tidegate_control_distribution::rollouts::{Change, Rollout, Status};
use tidegate_control_rights::Principal;
use tidegate_model::{ErrorCode, Notice, NoticeCode};
use tidegate_state::{
    ApiRecord, DeploymentRecord, EnvironmentId, PlanId, RolloutSubject, StateReader,
    SubscriptionRecord, op::Deploy, query,
};

use super::{
    closed_plans,
    definition::restored,
    deploy::{deployment_of, groups, undeployable},
    draft,
    draft::CheckedDraft,
    draft_losses,
};

/// Page size when looking for open subscriptions.
const SUBSCRIPTIONS_PAGE: usize = 500;

/// Prepares restoring the draft from deployment `number`. The response data is the API ID, since
/// the old content may have another name.
pub(super) fn restore(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    api: &str,
    number: u64,
) -> Result<PreparedWrite, AdminError> {
    Ok(restored_draft(state, principal, environment, api, number)?.write)
}

/// Like [`restore`], but also deploys the restored content. The notices say what the draft loses.
///
/// During a rollout, the way back to its old version is always open: if that cannot be deployed again, as when a new plan
/// has subscriptions, this aborts the rollout and keeps the draft.
pub(super) fn roll_back(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    api: &str,
    number: u64,
    annotation: &DeploymentAnnotation,
) -> Result<(PreparedWrite, Vec<Notice>), AdminError> {
    let redeployed = redeploy(state, principal, environment, api, number, annotation);
    let id = RolloutSubject::api(&lookup::api(state, environment, api)?.value.id);
    let stored = Rollout::read(state, environment, &id)?;
    let Some(stored) = stored.filter(|stored| !stored.value.status.is_finished()) else {
        return redeployed;
    };
    let candidate = stored.value.deployment;
    match redeployed {
        _ if number == candidate => {
            let message = format!(
                "deployment {number} is being rolled out: a rollback to it would bypass its gates"
            );
            Err(AdminError::precondition(
                ErrorCode::RolloutInProgress,
                message,
            ))
        }
        Err(AdminError::FailedPrecondition { message, .. }) if number == candidate - 1 => {
            let reason = format!("rolled back without restoring the draft, because {message}");
            let next = stored.value.with_status(Status::rolled_back(&reason));
            let write = PreparedWrite {
                response: id.id.clone().into(),
                ..Change::new(state, environment, &id, &stored, &next)?.into()
            };
            Ok((write, Vec::new()))
        }
        redeployed => redeployed,
    }
}

fn redeploy(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    api: &str,
    number: u64,
    annotation: &DeploymentAnnotation,
) -> Result<(PreparedWrite, Vec<Notice>), AdminError> {
    let RestoredDraft {
        mut write,
        checked,
        definition,
        next_number,
        losses,
    } = restored_draft(state, principal, environment, api, number)?;
    let groups = groups(state, environment);
    let (record, document) = (&checked.record, &checked.document);
    let deploy = deployment_of(
        groups,
        record,
        document,
        next_number,
        annotation,
        Some(definition),
    )?
    .map_err(|found| {
        // The old deployment was valid: a plan that stays closed may be why it no longer is.
        let closed = checked
            .notices
            .iter()
            .find(|notice| notice.code == NoticeCode::PlanStaysClosed);
        undeployable(found).at(closed.map_or("", |notice| &notice.message))
    })?;
    write.ops.push(
        Deploy {
            rollback_of: number,
            ..deploy
        }
        .into(),
    );
    Ok((write, losses))
}

/// Describes what a rollback did to plans; empty for any other deployment.
pub(super) fn notices(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    record: &DeploymentRecord,
) -> Result<Vec<Notice>, AdminError> {
    if record.rollback_of == 0 {
        return Ok(Vec::new());
    }
    let definition = |number| -> Result<Value, AdminError> {
        // The oldest deployment is dropped from the history when a new one is added.
        match query::deployment(state, environment, &record.api_id, number)? {
            Some(found) => Ok(lookup::object(state, &found.object_hash)?.definition),
            None => Ok(Value::Null),
        }
    };
    let result = definition(record.number)?;
    let target = Some(definition(record.rollback_of)?).filter(|target| !target.is_null());
    let before = definition(record.number.saturating_sub(1))?;
    let target = target.as_ref().unwrap_or(&result);
    Ok(closed_plans::rollback_notices(target, &before, &result))
}

/// A draft restored from an earlier deployment.
struct RestoredDraft {
    write: PreparedWrite,
    checked: CheckedDraft,
    /// The definition of that deployment.
    definition: Value,
    /// Number of the API's next deployment.
    next_number: u64,
    losses: Vec<Notice>,
}

fn restored_draft(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    api: &str,
    number: u64,
) -> Result<RestoredDraft, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let old = lookup::deployment(state, environment, &stored.value, number)?;
    let old = lookup::object(state, &old.object_hash)?;
    let draft = lookup::document(&stored.value)?;
    let newest = lookup::newest_object(state, environment, &stored.value.id)?;
    let mut served = lookup::plans_in(newest.as_ref());
    served.extend(lookup::plans_in(
        lookup::live_object(state, environment, &stored.value.id)?.as_ref(),
    ));
    let (document, withdrawn) = restored(&draft, &old.definition, &served);
    if let Some(open) = open_subscription(state, environment, &stored.value, &withdrawn)? {
        return Err(plan_in_use(state, environment, &document, &open)?);
    }
    let started = stored.value.started;
    let summary = format!("deployment {number} is no longer valid in this environment");
    let mut checked = draft::check(
        groups(state, environment),
        principal,
        document,
        started,
        &[],
    )?
    .map_err(|found| AdminError::precondition_with(ErrorCode::RollbackRejected, &summary, found))?;
    let name = &checked.record.name;
    let holder = query::api_by_name(state, environment, name)?;
    if holder.is_some_and(|holder| holder.value.id != stored.value.id) {
        let message = format!("{summary}: another API has the name {name:?}");
        let code = ErrorCode::NameTaken;
        return Err(AdminError::Exists { code, message });
    }
    let mut closed: Vec<_> = withdrawn.into_iter().map(PlanId::unchecked).collect();
    closed.extend_from_slice(&stored.value.rolled_back_plan_ids);
    closed.extend_from_slice(&stored.value.draft_closed_plan_ids);
    let plans = plans_of(&checked.document).iter();
    let plans = plans.filter(|plan| PlanStage::of(plan) == PlanStage::Closed);
    let ids = plans.filter_map(plan_id).map(PlanId::unchecked);
    checked.record.rolled_back_plan_ids = ids.filter(|id| closed.contains(id)).collect();
    let mut write = PreparedWrite {
        response: stored.value.id.to_string().into(),
        ..PreparedWrite::default()
    };
    draft::put(&mut write, environment, &checked, stored.revision);
    Ok(RestoredDraft {
        losses: draft_losses::notices(
            &newest.as_ref().unwrap_or(&old).definition,
            &draft,
            &checked.document,
        ),
        write,
        checked,
        definition: old.definition,
        next_number: stored.value.deployed_number + 1,
    })
}

/// Finds an open subscription to one of the `plans`.
fn open_subscription(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiRecord,
    plans: &[String],
) -> Result<Option<SubscriptionRecord>, AdminError> {
    if plans.is_empty() {
        return Ok(None);
    }
    let open = |record: &SubscriptionRecord| {
        record.status().is_open() && plans.iter().any(|id| *id == record.plan_id)
    };
    let mut after = None;
    loop {
        let page = query::subscriptions_of_api(
            state,
            environment,
            &api.id,
            after.as_deref(),
            SUBSCRIPTIONS_PAGE,
        )?;
        let found = page.items.into_iter().map(|found| found.value).find(open);
        if found.is_some() || page.next.is_none() {
            return Ok(found);
        }
        after = page.next;
    }
}

fn plan_in_use(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    document: &Value,
    open: &SubscriptionRecord,
) -> Result<AdminError, AdminError> {
    let mut plans = plans_of(document).iter();
    let plan = plans.find(|plan| plan_id(plan) == Some(&open.plan_id));
    let application = lookup::application(state, environment, &open.application_id)?;
    let message = format!(
        "plan {:?} is not part of that deployment and would be withdrawn, but application {:?} has an open subscription \
         to it; close the plan or its subscriptions first",
        plan.map_or(open.plan_id.as_str(), plan_name),
        application.value.name,
    );
    Ok(AdminError::precondition(ErrorCode::PlanInUse, message))
}

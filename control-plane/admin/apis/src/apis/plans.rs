//! Edits of individual plans in a draft. Edges see them after the next deployment.

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    definition::{PlanStage, find_plan, plan_id, text},
    lookup,
};
use tidegate_control_rights::Principal;
use tidegate_model::{
    ErrorCode,
    document::{SourceDocument, parse_source},
};
use tidegate_state::{ApiRecord, EnvironmentId, PlanId, Resource, StateReader};

use super::{
    closed_plans::ClosedPlans, deploy::groups, draft, plan_closure::PlanClosure, safe_defaults,
};

/// Prepares moving `plan` (ID or name) to status `next`. The response data is the plan ID.
pub(super) fn advance(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
    plan: &str,
    next: PlanStage,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let found =
        find_plan(&mut document, plan).ok_or_else(|| AdminError::not_found("plan", plan))?;
    let id = plan_id(found).unwrap_or_default().to_owned();
    let stage = PlanStage::of(found);
    let mut write = PreparedWrite {
        response: id.clone().into(),
        ..PreparedWrite::default()
    };
    let id = PlanId::unchecked(id);
    let is_draft_closed = stored.value.draft_closed_plan_ids.contains(&id);
    // Closing a plan that a rollback or a file has closed makes that final.
    if stage == next && !is_draft_closed && !stored.value.rolled_back_plan_ids.contains(&id) {
        return Ok(write);
    }
    if stage != next && !is_draft_closed && !stage.can_transition_to(next) {
        return Err(AdminError::precondition(
            ErrorCode::PlanState,
            format!("a {} plan cannot become {}", stage.as_str(), next.as_str()),
        ));
    }
    next.write(found);
    let started = stored.value.started;
    let mut checked = draft::check(
        groups(state, environment),
        &Principal::unrestricted(state),
        document,
        started,
        &[],
    )?
    .map_err(|found| {
        let summary = format!("the API is not valid with plan {plan:?} {}", next.as_str());
        AdminError::precondition_with(ErrorCode::PlanRejected, summary, found)
    })?;
    checked
        .record
        .draft_closed_plan_ids
        .retain(|one| *one != id);
    draft::put(&mut write, environment, &checked, stored.revision);
    if next == PlanStage::Closed {
        let closure = PlanClosure {
            environment: environment.clone(),
            api: stored.value.id,
            plan: id,
        };
        write.append(closure.batch(state, None)?);
        write.impact.closed_plan = Some(closure.plan);
    }
    Ok(write)
}

/// Plan fields that an update preserves.
const PRESERVED_FIELDS: &[&str] = &["id", "status", "mode", "type", "crossId", "createdAt"];

/// Prepares replacing `plan` (ID or name) with `definition`, or adding it with `new_id` if `plan`
/// is empty. The response data is the plan ID.
pub(super) fn put(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
    plan: &str,
    definition: &Value,
    new_id: &str,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let mut definition = definition.clone();
    let fields = definition
        .as_object_mut()
        .ok_or_else(|| AdminError::field("plan", "an object"))?;
    let security = if plan.is_empty() {
        fields.entry("id").or_insert_with(|| json!(new_id));
        fields.entry("status").or_insert_with(|| json!("staging"));
        if ClosedPlans::of(&stored.value)?.contains(&definition) {
            let message = "this id belongs to a closed plan; a new plan needs a new id";
            return Err(AdminError::precondition(ErrorCode::PlanState, message));
        }
        let plans = document.get_mut("plans").and_then(Value::as_array_mut);
        let plans =
            plans.ok_or_else(|| AdminError::Internal("a draft without plans".to_owned()))?;
        plans.push(definition.clone());
        None
    } else {
        let found =
            find_plan(&mut document, plan).ok_or_else(|| AdminError::not_found("plan", plan))?;
        let preserved = PRESERVED_FIELDS
            .iter()
            .filter_map(|name| Some((*name, found.get(*name)?)));
        fields.extend(preserved.map(|(name, value)| (name.to_owned(), value.clone())));
        let mut kind = None;
        if let Some(before) = found.get("security") {
            kind = before.get("type").cloned();
            let security = fields.entry("security").or_insert_with(|| before.clone());
            if let (Value::Object(security), Some(kind)) = (security, &kind) {
                security.entry("type").or_insert_with(|| kind.clone());
            }
        }
        *found = definition.clone();
        kind
    };
    let id = text(&definition, "id").unwrap_or_default().to_owned();
    let mut document = canonical(&document)?;
    let written = find_plan(&mut document, &id).and_then(|plan| plan.get("security")?.get("type"));
    if security
        .as_ref()
        .is_some_and(|before| written != Some(before))
    {
        let expected =
            "the current security type: clients rely on it, so create a new plan to change it";
        return Err(AdminError::field("security.type", expected));
    }
    complete_plan(state, environment, &stored.value, &mut document, &id)?;
    store(
        state,
        environment,
        &stored,
        document,
        &PlanId::unchecked(id),
    )
}

/// Writes the safe defaults into one plan of a draft.
fn complete_plan(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiRecord,
    document: &mut Value,
    plan: &str,
) -> Result<(), AdminError> {
    if let Some(mut completed) = safe_defaults::completed(state, environment, &api.id, document)?
        && let Some(safe) = find_plan(&mut completed, plan)
        && let Some(written) = find_plan(document, plan)
    {
        *written = safe.take();
    }
    Ok(())
}

/// Prepares removing a plan that is not live from the draft. The response data is the plan ID.
pub(super) fn delete(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
    plan: &str,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let found =
        find_plan(&mut document, plan).ok_or_else(|| AdminError::not_found("plan", plan))?;
    let (id, stage) = (
        plan_id(found).unwrap_or_default().to_owned(),
        PlanStage::of(found),
    );
    if stage.is_live() {
        let message = format!("a {} plan must be closed first", stage.as_str());
        return Err(AdminError::precondition(ErrorCode::PlanState, message));
    }
    if let Some(plans) = document.get_mut("plans").and_then(Value::as_array_mut) {
        plans.retain(|plan| plan_id(plan) != Some(&id));
    }
    store(
        state,
        environment,
        &stored,
        document,
        &PlanId::unchecked(id),
    )
}

/// Canonicalises a draft that contains a client-supplied part.
fn canonical(document: &Value) -> Result<Value, AdminError> {
    let mut parsed =
        parse_source("plan", document.to_string().as_bytes()).map_err(AdminError::Invalid)?;
    match parsed.pop() {
        Some(SourceDocument::Api(api)) => Ok(api.canonical),
        _ => Err(AdminError::Internal(
            "draft does not parse as an API".to_owned(),
        )),
    }
}

fn store(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &Resource<ApiRecord>,
    document: Value,
    plan_id: &PlanId,
) -> Result<PreparedWrite, AdminError> {
    let started = stored.value.started;
    let checked = draft::check(
        groups(state, environment),
        &Principal::unrestricted(state),
        document,
        started,
        &[],
    )?
    .map_err(AdminError::Invalid)?;
    let mut write = PreparedWrite {
        response: plan_id.to_string().into(),
        ..PreparedWrite::default()
    };
    draft::put(&mut write, environment, &checked, stored.revision);
    Ok(write)
}

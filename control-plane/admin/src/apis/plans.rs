//! Plans one by one: edits of the draft. Edges see them at the next deployment.

use serde_json::{Value, json};
use tidegate_model::document::{SourceDocument, parse_source};
use tidegate_state::{
    ApiRecord, Resource, StateReader, SubscriptionStatus, op::PutSubscription, query,
};

use super::{
    closed_plans::ClosedPlans,
    definition::{PlanStage, find_plan, plan_id, text},
    deploy::groups,
    draft,
};
use crate::{Decision, Fault, lookup};

/// Subscriptions that closing a plan closes in the same transaction.
const SUBSCRIPTIONS_MAX: usize = 1000;
/// Subscriptions read at once.
const PAGE: usize = 500;

/// Decides that `plan` (id or name) moves to `next`. The answer is the plan's id.
pub(super) fn advance(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
    plan: &str,
    next: PlanStage,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let found = find_plan(&mut document, plan).ok_or_else(|| Fault::not_found("plan", plan))?;
    let id = plan_id(found).unwrap_or_default().to_owned();
    let stage = PlanStage::of(found);
    let mut decision = Decision {
        answer: id.clone().into(),
        ..Decision::default()
    };
    // Closing a plan that a rollback has closed makes that final.
    if stage == next && !stored.value.rolled_back_plan_ids.contains(&id) {
        return Ok(decision);
    }
    if stage != next && !stage.may_become(next) {
        return Err(Fault::refused(
            "PLAN_STATE",
            format!("a {} plan cannot become {}", stage.as_str(), next.as_str()),
        ));
    }
    next.write(found);
    let started = stored.value.started;
    let checked =
        draft::check(groups(state, environment), document, started, &[])?.map_err(|found| {
            let what = format!("the API is not valid with plan {plan:?} {}", next.as_str());
            Fault::refused_for("PLAN_REFUSED", what, found)
        })?;
    draft::put(&mut decision, environment, &checked, stored.revision);
    if next == PlanStage::Closed {
        close_subscriptions(state, &mut decision, environment, &stored.value.id, &id)?;
    }
    Ok(decision)
}

/// Members of a plan that do not change with its content.
const KEPT_MEMBERS: &[&str] = &["id", "status", "mode", "type", "crossId", "createdAt"];

/// Decides that `given` replaces `plan` (id or name), or is a new plan with `new_id` if that is empty. The answer is
/// the plan's id.
pub(super) fn put(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
    plan: &str,
    given: &Value,
    new_id: &str,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let mut given = given.clone();
    let members = given
        .as_object_mut()
        .ok_or_else(|| Fault::field("plan", "an object"))?;
    let security = if plan.is_empty() {
        members.entry("id").or_insert_with(|| json!(new_id));
        members.entry("status").or_insert_with(|| json!("staging"));
        if ClosedPlans::of(&stored.value)?.contains(&given) {
            let message = "this id belongs to a closed plan; a new plan needs a new id";
            return Err(Fault::refused("PLAN_STATE", message));
        }
        let plans = document.get_mut("plans").and_then(Value::as_array_mut);
        let plans = plans.ok_or_else(|| Fault::Internal("a draft without plans".to_owned()))?;
        plans.push(given.clone());
        None
    } else {
        let found = find_plan(&mut document, plan).ok_or_else(|| Fault::not_found("plan", plan))?;
        let kept = KEPT_MEMBERS
            .iter()
            .filter_map(|name| Some((*name, found.get(*name)?)));
        members.extend(kept.map(|(name, value)| (name.to_owned(), value.clone())));
        let mut kind = None;
        if let Some(before) = found.get("security") {
            kind = before.get("type").cloned();
            let security = members.entry("security").or_insert_with(|| before.clone());
            if let (Value::Object(security), Some(kind)) = (security, &kind) {
                security.entry("type").or_insert_with(|| kind.clone());
            }
        }
        *found = given.clone();
        kind
    };
    let id = text(&given, "id").unwrap_or_default().to_owned();
    let mut document = canonical(&document)?;
    let written = find_plan(&mut document, &id).and_then(|plan| plan.get("security")?.get("type"));
    if security
        .as_ref()
        .is_some_and(|before| written != Some(before))
    {
        let expected = "the security it has: callers rely on it, so another one is another plan";
        return Err(Fault::field("security.type", expected));
    }
    store(state, environment, &stored, document, id)
}

/// Decides that a plan that edges do not have leaves the draft. The answer is its id.
pub(super) fn delete(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
    plan: &str,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, api)?;
    let mut document = lookup::document(&stored.value)?;
    let found = find_plan(&mut document, plan).ok_or_else(|| Fault::not_found("plan", plan))?;
    let (id, stage) = (
        plan_id(found).unwrap_or_default().to_owned(),
        PlanStage::of(found),
    );
    if stage.is_live() {
        let message = format!("a {} plan must be closed first", stage.as_str());
        return Err(Fault::refused("PLAN_STATE", message));
    }
    if let Some(plans) = document.get_mut("plans").and_then(Value::as_array_mut) {
        plans.retain(|plan| plan_id(plan) != Some(&id));
    }
    store(state, environment, &stored, document, id)
}

/// A draft in which a part came from outside, in its canonical spelling.
fn canonical(document: &Value) -> Result<Value, Fault> {
    let mut parsed =
        parse_source("plan", document.to_string().as_bytes()).map_err(Fault::Invalid)?;
    match parsed.pop() {
        Some(SourceDocument::Api(api)) => Ok(api.canonical),
        _ => Err(Fault::Internal(
            "a draft does not read as an API".to_owned(),
        )),
    }
}

fn store(
    state: &dyn StateReader,
    environment: &str,
    stored: &Resource<ApiRecord>,
    document: Value,
    plan_id: String,
) -> Result<Decision, Fault> {
    let started = stored.value.started;
    let checked = draft::check(groups(state, environment), document, started, &[])?
        .map_err(Fault::Invalid)?;
    let mut decision = Decision {
        answer: plan_id.into(),
        ..Decision::default()
    };
    draft::put(&mut decision, environment, &checked, stored.revision);
    Ok(decision)
}

fn close_subscriptions(
    state: &dyn StateReader,
    decision: &mut Decision,
    environment: &str,
    api_id: &str,
    plan: &str,
) -> Result<(), Fault> {
    let mut after = None;
    let mut closed = 0;
    loop {
        let page = query::subscriptions_of_api(state, environment, api_id, after.as_deref(), PAGE)?;
        for found in page.items {
            if found.value.plan_id != plan || !found.value.status().is_open() {
                continue;
            }
            closed += 1;
            if closed > SUBSCRIPTIONS_MAX {
                return Err(Fault::refused(
                    "PLAN_IN_USE",
                    format!(
                        "the plan has more than {SUBSCRIPTIONS_MAX} open subscriptions; close some \
                         first"
                    ),
                ));
            }
            decision.relies_on(
                tidegate_state::ResourceKind::Subscription,
                environment,
                &found.value.id,
                found.revision,
            );
            let mut record = found.value;
            record.set_status(SubscriptionStatus::Closed);
            let environment = environment.to_owned();
            decision.ops.push(
                PutSubscription {
                    environment,
                    record,
                    object: None,
                }
                .into(),
            );
        }
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(()),
        }
    }
}

//! Keeps closed plans closed, even if an old file or deployment has them open. Reopening one could
//! give anonymous callers access.
//!
//! A plan that only a rollback closed is an exception, because the rollback itself must be reversible. So is a plan that a
//! file closed in the draft, until the next deployment.

use bytes::Bytes;
use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError,
    definition::{PlanStage, plan_id, plan_name, plans_of},
    lookup,
};
use tidegate_model::{Notice, NoticeCode, document::entry_key};
use tidegate_state::{ApiRecord, PlanId};

/// Maximum number of closed plans remembered after removal from the draft. The oldest are dropped
/// first.
const REMOVED_MAX: usize = 100;

/// The closed plans of a stored API.
#[derive(Debug, Default)]
pub(super) struct ClosedPlans {
    /// The fields that identify each plan; those that were removed from the draft come first.
    plans: Vec<Value>,
    /// Those of `plans` that can still be reopened.
    draft_closed: Vec<PlanId>,
    /// The plans that only a rollback has closed, which are not among `plans`.
    rolled_back: Vec<PlanId>,
    /// The plans that are closed only to new subscribers.
    deprecated: Vec<PlanId>,
}

impl ClosedPlans {
    pub(super) fn of(record: &ApiRecord) -> Result<Self, AdminError> {
        let mut plans = removed(record)?;
        let document = lookup::document(record)?;
        let is_rolled_back = |plan: &Value| is_among(plan, &record.rolled_back_plan_ids);
        let closed = plans_of(&document).iter();
        let closed = closed.filter(|plan| PlanStage::of(plan) == PlanStage::Closed);
        plans.extend(closed.filter(|plan| !is_rolled_back(plan)).map(identity));
        Ok(Self {
            plans,
            draft_closed: record.draft_closed_plan_ids.clone(),
            rolled_back: record.rolled_back_plan_ids.clone(),
            deprecated: plans_of(&document)
                .iter()
                .filter(|plan| PlanStage::of(plan) == PlanStage::Deprecated)
                .filter_map(plan_id)
                .map(PlanId::unchecked)
                .collect(),
        })
    }

    /// Returns whether `plan` has the ID of a plan that is closed for good.
    pub(super) fn contains(&self, plan: &Value) -> bool {
        let mut plans = self.plans.iter();
        plans.any(|closed| plan_id(closed) == plan_id(plan)) && !is_among(plan, &self.draft_closed)
    }

    /// Returns the [`ApiRecord::draft_closed_plan_ids`] of the draft `document`.
    pub(super) fn reversible_in(&self, document: &Value) -> Vec<PlanId> {
        plans_of(document)
            .iter()
            .filter(|plan| PlanStage::of(plan) == PlanStage::Closed)
            .chain(self.missing(document))
            .filter(|plan| !self.contains(plan) && !is_among(plan, &self.rolled_back))
            .filter_map(plan_id)
            .map(PlanId::unchecked)
            .collect()
    }

    /// Closes the plans that `document` would reopen, and returns a notice for each, and for each deprecated plan that it publishes.
    pub(super) fn enforce(&self, document: &mut Value) -> Vec<Notice> {
        let plans = document.get_mut("plans").and_then(Value::as_array_mut);
        let mut notices = Vec::new();
        for (index, plan) in plans.into_iter().flatten().enumerate() {
            if PlanStage::of(plan) != PlanStage::Closed && self.contains(plan) {
                PlanStage::Closed.write(plan);
                notices.push(stays_closed(format!("plans[{index}].status"), plan));
            } else if PlanStage::of(plan) == PlanStage::Published
                && is_among(plan, &self.deprecated)
            {
                let message = format!(
                    "plan {:?} was deprecated, and accepts new subscribers again",
                    plan_name(plan)
                );
                let path = format!("plans[{index}].status");
                notices.push(Notice::new(NoticeCode::PlanRestored, path, message));
            }
        }
        notices
    }

    /// Returns the closed plans missing from `document`, in the form of
    /// [`ApiRecord::removed_closed_plans`].
    pub(super) fn missing_from(&self, document: &Value) -> Vec<Bytes> {
        let missing = self.missing(document).into_iter();
        missing.map(|plan| plan.to_string().into()).collect()
    }

    fn missing(&self, document: &Value) -> Vec<&Value> {
        let present = plans_of(document);
        let is_missing = |closed: &&Value| {
            let mut present = present.iter();
            present.all(|plan| plan_id(plan) != plan_id(closed))
        };
        let mut missing: Vec<&Value> = self.plans.iter().filter(is_missing).collect();
        missing.split_off(missing.len().saturating_sub(REMOVED_MAX))
    }
}

fn is_among(plan: &Value, ids: &[PlanId]) -> bool {
    ids.iter().any(|id| plan_id(plan) == Some(id.as_str()))
}

/// Returns the closed plans that were removed from a draft, with the fields that identify each.
pub fn removed(record: &ApiRecord) -> Result<Vec<Value>, AdminError> {
    let plans = record.removed_closed_plans.iter();
    let plans: Result<_, _> = plans.map(|plan| serde_json::from_slice(plan)).collect();
    plans
        .map_err(|error| AdminError::Internal(format!("closed plan of API {}: {error}", record.id)))
}

/// Describes how the rollback that deployed `result` treated plans. `target` is the deployment it
/// restored, and `before` the one it replaced.
pub(super) fn rollback_notices(target: &Value, before: &Value, result: &Value) -> Vec<Notice> {
    let not_in = |document: &Value, plan: &Value| {
        let mut plans = plans_of(document).iter();
        plans.all(|other| plan_id(other) != plan_id(plan))
    };
    let notice = |code, plan: &Value, what: &str| {
        Notice::new(code, "", format!("plan {:?} {what}", plan_name(plan)))
    };
    let mut notices = Vec::new();
    for plan in plans_of(target) {
        if not_in(result, plan) {
            notices.push(stays_closed(String::new(), plan));
        } else if not_in(before, plan) {
            notices.push(notice(NoticeCode::PlanRestored, plan, "is served again"));
        }
    }
    for plan in plans_of(before).iter().filter(|plan| not_in(target, plan)) {
        let what = "is not part of that deployment, and no longer served";
        notices.push(notice(NoticeCode::PlanWithdrawn, plan, what));
    }
    notices
}

fn stays_closed(path: String, plan: &Value) -> Notice {
    let message = format!("plan {:?} was closed and stays closed", plan_name(plan));
    Notice::new(NoticeCode::PlanStaysClosed, path, message)
}

/// The fields by which [`assign_ids`](super::ids::assign_ids) recognises a plan.
fn identity(plan: &Value) -> Value {
    json!({
        "id": plan.get("id"),
        "crossId": plan.get("crossId"),
        "name": plan.get("name"),
        "x-tidegate-key": entry_key(plan),
        "security": {"type": plan.pointer("/security/type")},
        "status": PlanStage::Closed.as_str(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn publishing_a_deprecated_plan_is_reported() {
        let document = |status: &str| json!({"plans": [{"id": "p", "status": status}]});
        let record = ApiRecord {
            document: document("deprecated").to_string().into(),
            ..ApiRecord::default()
        };
        let closed = ClosedPlans::of(&record).unwrap();
        assert_eq!(closed.enforce(&mut document("deprecated")), []);
        let notices = closed.enforce(&mut document("published"));
        assert_eq!(notices[0].code, NoticeCode::PlanRestored);
    }

    #[test]
    fn only_the_newest_removed_plans_are_remembered() {
        let plan = |id: usize| json!({"id": id.to_string(), "status": "closed"});
        let mut record = ApiRecord::default();
        for id in 0..=REMOVED_MAX {
            record.document = json!({"plans": [plan(id)]}).to_string().into();
            let closed = ClosedPlans::of(&record).unwrap();
            record.removed_closed_plans = closed.missing_from(&json!({"plans": []}));
        }
        record.document = "{}".into();
        let closed = ClosedPlans::of(&record).unwrap();
        let remembered = [0, 1, REMOVED_MAX].map(|id| closed.contains(&plan(id)));
        assert_eq!(remembered, [false, true, true]);
    }
}

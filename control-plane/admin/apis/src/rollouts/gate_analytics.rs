//! Rejects the rollout of an API whose gates could never fire.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, CheckRule, PendingWrite, lookup, write::Notices};
use tidegate_control_distribution::rollouts::Rollout;
use tidegate_model::{Api, ApiObject, ErrorCode, rollout::Strategy};
use tidegate_state::{Op, RolloutSubject, op::Deploy};

/// The write rule that rejects gates without analytics.
pub struct GatesNeedAnalytics;

impl CheckRule for GatesNeedAnalytics {
    fn check(&self, write: &PendingWrite<'_>, _notices: &mut Notices) -> Result<(), AdminError> {
        for op in &write.prepared.ops {
            if let Op::Deploy(deploy) = op
                && deploy.is_candidate
                && let Some(strategy) = strategy_of(deploy, &write.prepared.ops)?
                && let Some(old) =
                    lookup::live_object(write.state, &deploy.environment, &deploy.api_id)?
            {
                let new = serde_json::from_slice(&deploy.object)
                    .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
                require_analytics(&strategy, &old, &new)?;
            }
        }
        Ok(())
    }
}

fn strategy_of(deploy: &Deploy, ops: &[Op]) -> Result<Option<Strategy>, AdminError> {
    let subject = Some(RolloutSubject::api(&deploy.api_id));
    for op in ops {
        if let Op::PutDocument(op) = op
            && Rollout::subject(&op.kind, &op.record.id) == subject
        {
            return Ok(Some(Rollout::decode(&op.record)?.strategy));
        }
    }
    Ok(None)
}

fn require_analytics(
    strategy: &Strategy,
    old: &ApiObject<Value>,
    new: &ApiObject<Value>,
) -> Result<(), AdminError> {
    if strategy.allow_failures
        && strategy.max_error_rate.is_none()
        && strategy.max_p99_ratio.is_none()
    {
        return Ok(());
    }
    let is_off = |api: &ApiObject<Value>| {
        Api::from_canonical(&api.definition).is_ok_and(|api| !api.analytics.enabled)
    };
    let cause = if is_off(new) {
        "the API has no analytics, so the rollout's gates count no requests and cannot detect failures"
    } else if is_off(old) {
        "the old version has no analytics, so the rollout's gates have no baseline"
    } else {
        return Ok(());
    };
    let message = format!(
        "analytics.enabled: {cause}; deploy with --no-waves, or with --allow-failures and no other gate on traffic"
    );
    Err(AdminError::precondition(
        ErrorCode::RolloutNotPossible,
        message,
    ))
}

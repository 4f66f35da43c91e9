//! The feature level that each operation needs.

use super::{MarkQuotas, SetHighWaterMarks, dispatch::Op};
use crate::{
    query,
    reader::StateReader,
    record::{AssetSharing, SubscriptionRecord},
    rejection::{OpError, code, reject},
};

/// An operation, a stored field or a value of an enum that is newer than [`MINIMUM`](crate::level::MINIMUM).
#[cfg_attr(
    not(test),
    expect(
        dead_code,
        reason = "only the comparison with the released list reads the name"
    )
)]
pub(super) struct Addition {
    /// A new type, or a type and its new member, such as `Op.PutApi` or `ApiRecord.name`.
    pub(super) name: &'static str,
    since: u32,
    is_used_by: fn(&Op) -> bool,
}

/// An older node would stop at such an operation, or drop such a field and diverge.
pub(super) const ADDITIONS: &[Addition] = &[
    Addition {
        name: "RegisterView.is_untagged_only",
        since: 9,
        is_used_by: registers_untagged_view,
    },
    Addition {
        name: "ViewRecord.is_untagged_only",
        since: 9,
        is_used_by: registers_untagged_view,
    },
    Addition {
        name: "TagSet.required",
        since: 9,
        is_used_by: requires_tags,
    },
    Addition {
        name: "PublishCertificate.required_tags",
        since: 9,
        is_used_by: requires_tags,
    },
];

fn registers_untagged_view(op: &Op) -> bool {
    matches!(op, Op::RegisterView(view) if view.is_untagged_only)
}

fn requires_tags(op: &Op) -> bool {
    let plans = match op {
        Op::Deploy(deploy) => &deploy.plan_tags,
        Op::PutFallback(fallback) => &fallback.plan_tags,
        Op::PublishCertificate(publish) => return !publish.required_tags.is_empty(),
        _ => return false,
    };
    plans.iter().any(|plan| !plan.required.is_empty())
}

/// Returns the level that introduced an operation or the fields that it uses.
pub fn required(op: &Op) -> u32 {
    let used = ADDITIONS
        .iter()
        .filter(|addition| (addition.is_used_by)(op));
    used.map(|addition| addition.since)
        .fold(up_to_minimum(op), u32::max)
}

/// Replicas replay the log entries of every release, so these levels never change.
fn up_to_minimum(op: &Op) -> u32 {
    match op {
        Op::ChangeQuotaHolders(_) => 8,
        Op::MarkQuotas(MarkQuotas { marks, .. })
        | Op::SetHighWaterMarks(SetHighWaterMarks { marks, .. })
            if marks.iter().any(|mark| mark.has_room) =>
        {
            8
        }
        Op::PutApplication(op)
            if op.record.original_created_ms.is_some() || op.record.is_archived =>
        {
            7
        }
        Op::PutSubscription(op) => of_subscription(&op.record),
        Op::PutApi(op) if !op.record.draft_closed_plan_ids.is_empty() => 7,
        Op::PutApi(op)
            if !op.record.removed_closed_plans.is_empty()
                || !op.record.rolled_back_plan_ids.is_empty() =>
        {
            5
        }
        Op::PutToken(op) if !op.record.user.is_empty() => 5,
        Op::PutAsset(op) if op.record.sharing() != AssetSharing::Unspecified => 6,
        Op::DeleteEnvironment(_) => 6,
        Op::AppendAudit(op) if op.is_charged_to_actor => 6,
        Op::AppendAudit(_) => 5,
        Op::PublishCertificate(_) => 6,
        Op::PublishRouting(_) => 7,
        Op::PutDocument(op) if op.keeps_actor => op.level.max(7),
        Op::PutSecrets(_) | Op::Reseal(_) => 7,
        Op::PutSwitchTimes(_) => 7,
        Op::PutFallback(_) => 5,
        Op::Deploy(op) if op.is_candidate => 5,
        Op::DeployAsset(op) if op.is_candidate => 6,
        Op::PutWaves(op) if op.asset_kind != 0 => 6,
        Op::EndRollout(op) if op.asset_kind != 0 => 6,
        Op::PutWaves(_) | Op::EndRollout(_) => 5,
        Op::PutNode(op) if !op.record.removed_address.is_empty() => 7,
        Op::PutNode(_) | Op::CheckState(_) => 2,
        Op::SeeIdentities(_) | Op::ForgetIdentities(_) => 3,
        Op::MarkQuotas(op) if op.marks.iter().any(|mark| mark.generation > 0) => 7,
        Op::PutQuotaOwners(_) | Op::MarkQuotas(_) => 3,
        Op::SetHighWaterMarks(_) => 5,
        Op::PutDocument(op) => op.level.max(5),
        Op::DeleteDocument(_) => 5,
        _ => 1,
    }
}

fn of_subscription(record: &SubscriptionRecord) -> u32 {
    match &record.webhook {
        _ if record.original_created_ms.is_some() => 7,
        Some(webhook) if webhook.has_newer_fields() => 6,
        Some(_) => 5,
        None if record.accepted_terms.is_some() => 5,
        None if record.keys.iter().any(|key| !key.scram.is_empty()) => 4,
        None => 1,
    }
}

/// Rejects an operation that not all members understand yet.
pub(crate) fn check_cluster(reader: &dyn StateReader, op: &Op) -> Result<(), OpError> {
    let needed = required(op);
    // Every cluster has level 1: no need to read it for the operations that are as old as the format.
    if needed <= 1 {
        return Ok(());
    }
    let level = query::feature_level(reader)?;
    if needed > level {
        let message = format!("needs feature level {needed}, the cluster has {level}");
        return Err(reject(code::FEATURE_LEVEL, "", message));
    }
    Ok(())
}

//! The feature level that each operation needs.

use super::dispatch::Op;
use crate::{
    level::{
        ASSET_ROLLOUTS, AUDIT, CERTIFICATES, CLOSED_PLANS, DOCUMENTS, DRAFT_CLOSINGS,
        ENVIRONMENT_DELETION, EXACT_QUOTA_MARKS, FALLBACKS, GATEWAYS, KEPT_ACTORS,
        MARK_GENERATIONS, MIGRATION, NODE_RECORDS, OWNERSHIP, QUOTAS, REMOVED_ADDRESSES, ROLLOUTS,
        SCRAM_KEYS, SECRETS_ROTATION, SEEN_IDENTITIES, SWITCH_TIMES, TERMS, USERS,
        WEBHOOK_POSITIONS, WEBHOOKS,
    },
    query,
    reader::StateReader,
    record::{AssetSharing, SubscriptionRecord},
    rejection::{OpError, code, reject},
};

/// Returns the level that introduced an operation or the fields that it uses.
pub fn required(op: &Op) -> u32 {
    match op {
        Op::PutApplication(op)
            if op.record.original_created_ms.is_some() || op.record.is_archived =>
        {
            MIGRATION
        }
        Op::PutSubscription(op) => of_subscription(&op.record),
        Op::PutApi(op) if !op.record.draft_closed_plan_ids.is_empty() => DRAFT_CLOSINGS,
        Op::PutApi(op)
            if !op.record.removed_closed_plans.is_empty()
                || !op.record.rolled_back_plan_ids.is_empty() =>
        {
            CLOSED_PLANS
        }
        Op::PutToken(op) if !op.record.user.is_empty() => USERS,
        Op::PutAsset(op) if op.record.sharing() != AssetSharing::Unspecified => OWNERSHIP,
        Op::DeleteEnvironment(_) => ENVIRONMENT_DELETION,
        Op::AppendAudit(op) if op.is_charged_to_actor => OWNERSHIP,
        Op::AppendAudit(_) => AUDIT,
        Op::PublishCertificate(_) => CERTIFICATES,
        Op::PublishRouting(_) => GATEWAYS,
        Op::PutDocument(op) if op.keeps_actor => op.level.max(KEPT_ACTORS),
        Op::PutSecrets(_) | Op::Reseal(_) => SECRETS_ROTATION,
        Op::PutSwitchTimes(_) => SWITCH_TIMES,
        Op::PutFallback(_) => FALLBACKS,
        Op::Deploy(op) if op.is_candidate => ROLLOUTS,
        Op::DeployAsset(op) if op.is_candidate => ASSET_ROLLOUTS,
        Op::PutWaves(op) if op.asset_kind != 0 => ASSET_ROLLOUTS,
        Op::EndRollout(op) if op.asset_kind != 0 => ASSET_ROLLOUTS,
        Op::PutWaves(_) | Op::EndRollout(_) => ROLLOUTS,
        Op::PutApi(_)
        | Op::DeleteApi(_)
        | Op::Deploy(_)
        | Op::SetApiState(_)
        | Op::PutApplication(_)
        | Op::DeleteApplication(_)
        | Op::PutToken(_)
        | Op::DeleteToken(_)
        | Op::PutEnvironment(_)
        | Op::PutKeyset(_)
        | Op::PutCluster(_)
        | Op::RegisterView(_)
        | Op::UnregisterView(_)
        | Op::PublishView(_)
        | Op::RecordRejection(_)
        | Op::SetFeatureLevel(_)
        | Op::PutAsset(_)
        | Op::DeleteAsset(_)
        | Op::DeployAsset(_)
        | Op::WithdrawAsset(_)
        | Op::PutDynamicValues(_)
        | Op::Join(_)
        | Op::RevokeIdentity(_)
        | Op::PutAuthority(_)
        | Op::PutSigningKey(_) => 1,
        Op::PutNode(op) if !op.record.removed_address.is_empty() => REMOVED_ADDRESSES,
        Op::PutNode(_) | Op::CheckState(_) => NODE_RECORDS,
        Op::SeeIdentities(_) | Op::ForgetIdentities(_) => SEEN_IDENTITIES,
        Op::MarkQuotas(op) if op.marks.iter().any(|mark| mark.generation > 0) => MARK_GENERATIONS,
        Op::PutQuotaOwners(_) | Op::MarkQuotas(_) => QUOTAS,
        Op::SetHighWaterMarks(_) => EXACT_QUOTA_MARKS,
        Op::PutDocument(op) => op.level.max(DOCUMENTS),
        Op::DeleteDocument(_) => DOCUMENTS,
    }
}

fn of_subscription(record: &SubscriptionRecord) -> u32 {
    match &record.webhook {
        _ if record.original_created_ms.is_some() => MIGRATION,
        Some(webhook) if webhook.has_newer_fields() => WEBHOOK_POSITIONS,
        Some(_) => WEBHOOKS,
        None if record.accepted_terms.is_some() => TERMS,
        None if record.keys.iter().any(|key| !key.scram.is_empty()) => SCRAM_KEYS,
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

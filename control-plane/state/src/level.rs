//! Feature levels: which operations all members of a cluster understand.
//!
//! A release applies everything up to [`SUPPORTED`]. The cluster's level is the lowest of its members and is raised
//! by [`SetFeatureLevel`](crate::op::SetFeatureLevel) once all are upgraded; until then newer operations are rejected
//! everywhere alike. A transaction that demands more than the release has is fatal: skipping it would diverge.

use crate::{
    ApplyError, AssetSharing, Op, StateReader, code,
    query::{self},
    rejection::{OpError, reject},
};

/// The highest feature level of this release.
///
/// 1: the first release. 2: node records and replica checks. 3: pruning of departed edges, and
/// quota counters owned by nodes. 4: SCRAM for API keys of native APIs, and relays. 5 and 6: see the
/// constants of those levels below.
pub const SUPPORTED: u32 = 6;

/// Level that introduces node records and replica checks.
pub const NODE_RECORDS: u32 = 2;

/// Level that introduces last-seen times of edges and the pruning of departed ones.
pub const SEEN_IDENTITIES: u32 = 3;

/// Level that introduces quota counters owned by nodes.
pub const QUOTAS: u32 = 3;

/// Level that introduces SCRAM credentials for API keys.
pub const SCRAM_KEYS: u32 = 4;

/// Level that introduces join tokens for relays. Older nodes would drop that field, so the proposer
/// must check the level first.
pub const RELAYS: u32 = 4;

/// Level from which quota marks can be lowered, for an owner handover or a reset.
pub const EXACT_QUOTA_MARKS: u32 = 5;

/// Level from which on an API records closed plans that were removed, and plans that a rollback closed.
pub const CLOSED_PLANS: u32 = 5;

/// Level from which on views hold fallbacks for deployments that edges reject.
pub const FALLBACKS: u32 = 5;

/// Level from which [`Documents`](crate::Documents) can be written. Each kind of them may need a higher one.
pub const DOCUMENTS: u32 = 5;

/// Level from which subscriptions can have a webhook.
pub const WEBHOOKS: u32 = 5;

/// Level from which subscriptions record the terms and conditions that were accepted.
pub const TERMS: u32 = 5;

/// Level that introduces users, their tokens, memberships and reviews.
pub const USERS: u32 = 5;

/// Level that introduces the audit log.
pub const AUDIT: u32 = 5;

/// Level that introduces pages, and the rulesets and functions that score APIs.
pub const SCORES: u32 = 5;

/// Level that introduces alerts, their states and history, and dashboards.
pub const ALERTS: u32 = 5;

/// Level that introduces uploaded files and categories.
pub const MEDIA: u32 = 5;

/// Level that introduces rollouts.
pub const ROLLOUTS: u32 = 5;

/// Level that introduces what keeps teams apart: members of assets, leads of groups, linked accounts, suspended
/// notifiers, the record of used IDs, the owning group in deployments, and each user's share of the audit log.
pub const OWNERSHIP: u32 = 6;

/// Level from which environments can be deleted.
pub const ENVIRONMENT_DELETION: u32 = 6;
/// Level that introduces rollouts of assets.
pub const ASSET_ROLLOUTS: u32 = 6;
/// Level that introduces regions, trace IDs and outcomes in analytics; the figures of ended rollouts; alerts with a region,
/// a repetition or a mute; and notifiers with templates.
pub const MONITORING: u32 = 6;

/// Level from which a webhook can be stopped, and records the positions of its start and of a failed message.
pub const WEBHOOK_POSITIONS: u32 = 6;

/// Level from which deployments of message APIs state the scope of their consumer groups.
pub const GROUP_SCOPES: u32 = 6;

/// Returns the level that introduced an operation or the fields that it uses.
pub fn required(op: &Op) -> u32 {
    match op {
        Op::PutSubscription(op)
            if op
                .record
                .webhook
                .as_ref()
                .is_some_and(|webhook| webhook.has_newer_fields()) =>
        {
            WEBHOOK_POSITIONS
        }
        Op::PutSubscription(op) if op.record.webhook.is_some() => WEBHOOKS,
        Op::PutSubscription(op) if op.record.accepted_terms.is_some() => TERMS,
        Op::PutSubscription(op) if op.record.keys.iter().any(|key| !key.scram.is_empty()) => {
            SCRAM_KEYS
        }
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
        | Op::PutSubscription(_)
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
        Op::PutNode(_) | Op::CheckState(_) => NODE_RECORDS,
        Op::SeeIdentities(_) | Op::ForgetIdentities(_) => SEEN_IDENTITIES,
        Op::PutQuotaOwners(_) | Op::MarkQuotas(_) => QUOTAS,
        Op::SetHighWaterMarks(_) => EXACT_QUOTA_MARKS,
        Op::PutDocument(op) => op.level.max(DOCUMENTS),
        Op::DeleteDocument(_) => DOCUMENTS,
    }
}

/// Stops the replica when the transaction is of a newer release.
pub(crate) fn check_release(min_level: u32) -> Result<(), ApplyError> {
    if min_level > SUPPORTED {
        return Err(ApplyError::LevelTooNew {
            needed: min_level,
            supported: SUPPORTED,
        });
    }
    Ok(())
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

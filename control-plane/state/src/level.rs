//! Feature levels: which operations all members of a cluster understand.
//!
//! A release applies everything up to [`SUPPORTED`]. The cluster's level is the lowest of its members and is raised
//! by [`SetFeatureLevel`](crate::op::SetFeatureLevel) once all are upgraded; until then newer operations are rejected
//! everywhere alike. A transaction that demands more than the release has is fatal: skipping it would diverge.

use crate::{
    ApplyError, Op, StateReader, code,
    query::{self},
    rejection::{OpError, reject},
};

/// The highest feature level of this release.
///
/// 1: the first release. 2: nodes have records, replicas compare their states. 3: edges that are gone are forgotten, nodes
/// own counters of quotas. 4: API keys of native APIs work with SCRAM, edges follow through relays. 5: see the
/// constants of that level below.
pub const SUPPORTED: u32 = 5;

/// Level from which on nodes have records and replicas compare their states.
pub const NODE_RECORDS: u32 = 2;

/// Level from which on it is noted when edges were seen, and those that are gone are forgotten.
pub const SEEN_IDENTITIES: u32 = 3;

/// Level from which on nodes own counters of quotas.
pub const QUOTAS: u32 = 3;

/// Level from which on API keys have what SCRAM needs of them.
pub const SCRAM_KEYS: u32 = 4;

/// Level from which on tokens let in relays. Nodes below it would not keep that of a token: whoever makes one looks first.
pub const RELAYS: u32 = 4;

/// Level from which on marks of quotas can be lowered: for a handover between owners, and for a reset.
pub const EXACT_QUOTA_MARKS: u32 = 5;

/// Level from which on an API records closed plans that were removed, and plans that a rollback closed.
pub const CLOSED_PLANS: u32 = 5;

/// Level from which on views hold fallbacks for deployments that edges reject.
pub const FALLBACKS: u32 = 5;

/// Level from which [`Documents`](crate::Documents) can be written. Each kind of them may need a higher one.
pub const DOCUMENTS: u32 = 5;

/// Level at which an operation, or what it says, was introduced.
pub fn required(op: &Op) -> u32 {
    match op {
        Op::PutSubscription(op) if op.record.keys.iter().any(|key| !key.scram.is_empty()) => {
            SCRAM_KEYS
        }
        Op::PutApi(op)
            if !op.record.removed_closed_plans.is_empty()
                || !op.record.rolled_back_plan_ids.is_empty() =>
        {
            CLOSED_PLANS
        }
        Op::PutFallback(_) => FALLBACKS,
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
        | Op::RecordRefusal(_)
        | Op::SetFeatureLevel(_)
        | Op::PutAsset(_)
        | Op::DeleteAsset(_)
        | Op::DeployAsset(_)
        | Op::WithdrawAsset(_)
        | Op::PutFeed(_)
        | Op::Join(_)
        | Op::RevokeIdentity(_)
        | Op::PutAuthority(_)
        | Op::PutSigningKey(_) => 1,
        Op::PutNode(_) | Op::CheckState(_) => NODE_RECORDS,
        Op::SeeIdentities(_) | Op::ForgetIdentities(_) => SEEN_IDENTITIES,
        Op::PutQuotaOwners(_) | Op::MarkQuotas(_) => QUOTAS,
        Op::SetQuotaMarks(_) => EXACT_QUOTA_MARKS,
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

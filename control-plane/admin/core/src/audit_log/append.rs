//! Adds audit records to writes.

use serde_json::{Value, json};
use tidegate_state::{
    Op, StateReader,
    audit::{AuditEntry, actor_bytes},
    op::AppendAudit,
};

use super::{patch, patch::Patches};
use crate::{AdminError, Call, audit_settings::AuditSettings};

/// Every actor but an administrator may fill this part of `bytes_max` with full patches.
const SHARES: u64 = 8;

/// Returns the operation that records an action which no other operation describes. Its patch adds `details`.
pub fn action_op(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
    entry: AuditEntry,
    details: Value,
) -> Result<Option<Op>, AdminError> {
    let patch = Patches::default().between(json!({}), patch::present(details));
    is_on(call, settings)
        .then(|| append(state, call, settings, vec![AuditEntry { patch, ..entry }]))
        .transpose()
}

/// Returns whether the retained records of a caller have reached their share of the log.
pub fn has_filled_share(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
) -> Result<bool, AdminError> {
    Ok(
        actor_bytes(state, &call.actor())? > settings.bytes_max / SHARES
            && !call.is_of_administrator(state)?,
    )
}

pub fn is_on(call: &Call, settings: AuditSettings) -> bool {
    call.is_audited() && !settings.retention.is_zero()
}

pub fn append(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
    entries: Vec<AuditEntry>,
) -> Result<Op, AdminError> {
    Ok(Op::from(AppendAudit {
        entries,
        is_charged_to_actor: !call.is_of_administrator(state)?,
        is_user: call.identity.user().is_some(),
        token_id: call.identity.token_id.clone(),
        retention_ms: u64::try_from(settings.retention.as_millis()).unwrap_or(u64::MAX),
        bytes_max: settings.bytes_max,
    }))
}

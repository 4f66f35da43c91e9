//! Adds audit records to writes.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_state::{
    Op, StateReader,
    audit::{AuditEntry, actor_bytes},
    level,
    op::AppendAudit,
    query,
};

use super::{entries::Entries, patch::Patches, values};
use crate::{AdminError, Call, IdempotentRequest, PreparedWrite, Store};

/// Every actor but an administrator may fill this part of `bytes_max` with full patches.
const SHARES: u64 = 8;

/// How long records are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditSettings {
    /// Zero turns the log off.
    pub retention: Duration,
    /// Total size of the administrators' records above which the oldest are deleted earlier.
    pub bytes_max: u64,
}

/// Returns the operation that records `ops`, unless there is nothing to record.
pub(crate) fn records_of(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
    ops: &[Op],
) -> Result<Option<Op>, AdminError> {
    if ops.is_empty() || !is_on(state, call, settings)? {
        return Ok(None);
    }
    let entries = Entries::of(
        state,
        ops,
        Patches::new(has_filled_share(state, call, settings)?),
    )?;
    (!entries.is_empty())
        .then(|| append(state, call, settings, entries))
        .transpose()
}

/// Returns the operation that records an action which no other operation describes. Its patch adds `details`.
pub(crate) fn action_op(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
    entry: AuditEntry,
    details: Value,
) -> Result<Option<Op>, AdminError> {
    let patch = Patches::default().between(json!({}), values::present(details));
    is_on(state, call, settings)?
        .then(|| append(state, call, settings, vec![AuditEntry { patch, ..entry }]))
        .transpose()
}

/// Records an action that has changed something outside the replicated state, such as the members
/// of the cluster. The action is done, so a failure is only logged.
pub(crate) async fn record_action(
    store: &Store,
    call: &Call,
    event: &str,
    environment: &str,
    (kind, id): (&str, String),
) {
    let entry = AuditEntry {
        event: event.to_owned(),
        environment: environment.to_owned(),
        kind: kind.to_owned(),
        id,
        ..AuditEntry::default()
    };
    record(store, call, entry, json!({})).await;
}

/// Like [`record_action`], with a patch that adds `details`.
pub(crate) async fn record(store: &Store, call: &Call, entry: AuditEntry, details: Value) {
    let event = entry.event.clone();
    if let Err(error) = try_record(store, call, entry, details).await {
        tracing::warn!(%error, event, actor = call.actor(), "cannot write audit record");
    }
}

/// Records an action that is yet to be done, and must not be if this fails.
pub(crate) async fn try_record(
    store: &Store,
    call: &Call,
    entry: AuditEntry,
    details: Value,
) -> Result<(), AdminError> {
    let (caller, settings) = (call.clone(), store.audit_settings());
    let idempotency = IdempotentRequest::new(call, &entry.event, "", b"")?;
    let prepare = move |state: &dyn StateReader| {
        let ops = Vec::from_iter(action_op(
            state,
            &caller,
            settings,
            entry.clone(),
            details.clone(),
        )?);
        Ok(PreparedWrite {
            ops,
            ..PreparedWrite::default()
        })
    };
    store.write(call, &idempotency, prepare).await.map(drop)
}

/// Returns whether the retained records of a caller have reached their share of the log.
pub(crate) fn has_filled_share(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
) -> Result<bool, AdminError> {
    Ok(
        actor_bytes(state, &call.actor())? > settings.bytes_max / SHARES
            && !call.is_of_administrator(state)?,
    )
}

fn is_on(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
) -> Result<bool, AdminError> {
    Ok(call.is_audited()
        && !settings.retention.is_zero()
        && query::feature_level(state)? >= level::AUDIT)
}

fn append(
    state: &dyn StateReader,
    call: &Call,
    settings: AuditSettings,
    entries: Vec<AuditEntry>,
) -> Result<Op, AdminError> {
    Ok(Op::from(AppendAudit {
        entries,
        is_charged_to_actor: !call.is_of_administrator(state)?
            && query::feature_level(state)? >= level::OWNERSHIP,
        is_user: call.identity.user().is_some(),
        token_id: call.identity.token_id.clone(),
        retention_ms: u64::try_from(settings.retention.as_millis()).unwrap_or(u64::MAX),
        bytes_max: settings.bytes_max,
    }))
}

//! Adds audit records to writes.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_state::{Op, StateReader, audit::AuditEntry, level, op::AppendAudit, query};

use super::{entries::Entries, patch::Patches, values};
use crate::{AdminError, Call, IdempotentRequest, PreparedWrite, Store};

/// How long records are kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuditSettings {
    /// Zero turns the log off.
    pub retention: Duration,
    /// Total size above which the oldest records are deleted earlier.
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
    let entries = Entries::of(state, ops)?;
    Ok((!entries.is_empty()).then(|| append(call, settings, entries)))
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
    Ok(is_on(state, call, settings)?
        .then(|| append(call, settings, vec![AuditEntry { patch, ..entry }])))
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
        patch: "[]".to_owned(),
        ..AuditEntry::default()
    };
    let (caller, settings) = (call.clone(), store.audit_settings());
    let prepare = move |state: &dyn StateReader| {
        let op = is_on(state, &caller, settings)?
            .then(|| append(&caller, settings, vec![entry.clone()]));
        Ok(PreparedWrite {
            ops: Vec::from_iter(op),
            ..PreparedWrite::default()
        })
    };
    let written = async {
        store
            .write(
                call,
                &IdempotentRequest::new(call, event, "", b"")?,
                prepare,
            )
            .await
    };
    if let Err(error) = written.await {
        tracing::warn!(%error, event, actor = call.identity.name, "cannot write audit record");
    }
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

fn append(call: &Call, settings: AuditSettings, entries: Vec<AuditEntry>) -> Op {
    Op::from(AppendAudit {
        entries,
        is_user: call.identity.user().is_some(),
        token_id: call.identity.token_id.clone(),
        retention_ms: u64::try_from(settings.retention.as_millis()).unwrap_or(u64::MAX),
        bytes_max: settings.bytes_max,
    })
}

//! The errors of notifiers that operators see.

use std::collections::BTreeMap;

use tidegate_model::Kind;
use tidegate_state::{
    Collection as _, DocumentRecord, Documents, EnvironmentId, Op, ReadError, StateReader, query,
};
use tidegate_telemetry::clock::now_ms;

use crate::outbox::{self, NOTIFIERS};

/// Why each notifier has last discarded an event, as a JSON string under the notifier's ID. Batches have the same kind, but no
/// environment.
const DISCARDS: Documents<'static> = Documents::new(Kind::Notification.name());

/// How long a discarded event is shown.
const SHOWN_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// The feature level from which discarded events are recorded.
const DISCARDS_LEVEL: u32 = 9;

/// Returns the operation that records a discarded event, if the cluster's feature level allows it. The record is deleted with
/// its notifier.
pub(crate) fn discard_op(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    notifier: &str,
    reason: &str,
) -> Option<Op> {
    if query::feature_level(state).ok()? < DISCARDS_LEVEL {
        return None;
    }
    let record = DocumentRecord {
        id: notifier.to_owned(),
        name: notifier.to_owned(),
        owners: vec![NOTIFIERS.resource_key(environment, notifier)],
        keys: Vec::new(),
        document: serde_json::Value::from(reason).to_string().into(),
    };
    Some(DISCARDS.put_op(environment, record))
}

/// Returns why a notifier has last discarded an event, unless that was long ago or the notifier has changed since.
///
/// # Errors
/// The state cannot be read.
pub fn last_discard(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    notifier: &str,
) -> Result<Option<String>, ReadError> {
    let Some(discard) = DISCARDS.get(state, environment, notifier)? else {
        return Ok(None);
    };
    let is_unchanged = NOTIFIERS
        .get(state, environment, notifier)?
        .is_some_and(|stored| stored.revision < discard.revision);
    let is_recent = now_ms().saturating_sub(discard.updated_ms) < SHOWN_MS;
    let reason = serde_json::from_slice(&discard.value.document).ok();
    Ok(reason.filter(|_| is_unchanged && is_recent))
}

/// What has gone wrong for a sender, with the error.
#[derive(Debug)]
pub enum SenderFailure {
    /// Its events wait.
    Retrying(String),
    /// Nothing fails now, but it has a [`last_discard`].
    Discarded(String),
}

/// Returns the failure of each sender that has one. A sender is `ENVIRONMENT/NOTIFIER`, or the
/// e-mails to the users of an environment.
///
/// # Errors
/// The state cannot be read.
pub fn by_sender(state: &dyn StateReader) -> Result<BTreeMap<String, SenderFailure>, ReadError> {
    let mut errors = BTreeMap::new();
    for environment in query::environments(state, None, query::PAGE_MAX)?.items {
        let environment = &environment.value.id;
        let mut after: Option<String> = None;
        loop {
            let page = DISCARDS.list(state, environment, after.as_deref(), query::PAGE_MAX)?;
            for discard in page.items {
                let notifier = &discard.value.id;
                let sender = sender_name(state, environment, notifier)?;
                let reason = last_discard(state, environment, notifier)?;
                errors.extend(sender.zip(reason.map(SenderFailure::Discarded)));
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
    }
    for queue in outbox::queues(state)? {
        // One full mailbox is no fault of the cluster.
        if let Some((batch, _)) = outbox::oldest(state, &queue)?
            && !batch.error.is_empty()
            && !batch.is_deferred()
        {
            let sender = if batch.recipients.is_empty() {
                sender_name(state, &batch.environment, &batch.notifier)?
            } else {
                Some(format!("e-mails to the users of {}", batch.environment))
            };
            errors.extend(sender.map(|sender| (sender, SenderFailure::Retrying(batch.error))));
        }
    }
    Ok(errors)
}

/// Returns `None` if the notifier was deleted.
fn sender_name(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    notifier: &str,
) -> Result<Option<String>, ReadError> {
    let stored = NOTIFIERS.get(state, environment, notifier)?;
    Ok(stored.map(|stored| format!("{environment}/{}", stored.value.name)))
}

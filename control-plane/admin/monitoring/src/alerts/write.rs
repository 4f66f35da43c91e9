//! Prepares the log entry of one change of an alert.

use tidegate_control_admin_core::{AdminError, PreparedWrite, lookup};
use tidegate_control_notify::outbox::Batch;
use tidegate_model::notifier::{AlertInfo, Event, EventType, Named};
use tidegate_state::{Collection as _, EnvironmentId, Op, StateReader};

use super::transition::Change;
use crate::{
    notifiers, stored_alerts,
    stored_alerts::{ALERTS, HISTORIES, HistoryEntry, STATUSES, StoredAlert},
};

/// The author of the writes and their events.
pub(super) const ACTOR: &str = "alerts";
/// History entries per alert.
const HISTORY_MAX: usize = 100;

/// Returns the write of a change that was decided on `stored`. It is empty if the alert or its status have changed
/// since: the next round decides again.
pub(super) fn prepare(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &StoredAlert,
    Change {
        status,
        event,
        notification,
        time_ms,
    }: &Change,
) -> Result<PreparedWrite, AdminError> {
    let (mut write, id) = (PreparedWrite::default(), &stored.id);
    let is_unknown = *event == Some(EventType::AlertUnknown);
    for (collection, revision) in [
        (ALERTS, stored.revision),
        (STATUSES, stored.status_revision),
    ] {
        let current = collection.get(state, environment, id)?;
        if current.map_or(0, |current| current.revision) != revision {
            return Ok(PreparedWrite::default());
        }
        let precondition = collection.precondition(environment, id, revision);
        write.preconditions.push(precondition);
    }
    let ops = &mut write.ops;
    ops.push(stored_alerts::put_op(STATUSES, environment, id, status));
    if let Some(event_type) = event.filter(|_| !is_unknown) {
        // The history changes only with the status, whose precondition covers it.
        let mut history = stored_alerts::read_history(state, environment, id)?;
        history.drain(..history.len().saturating_sub(HISTORY_MAX - 1));
        history.push(HistoryEntry {
            time_ms: *time_ms,
            has_fired: event_type == EventType::AlertFired,
            severity: stored.alert.severity.name().to_owned(),
            detail: status.detail.clone(),
            scope: status.scope.clone(),
        });
        ops.push(stored_alerts::put_op(HISTORIES, environment, id, &history));
    }

    let Some(event_type) = *notification else {
        return Ok(write);
    };
    let event = event_of(state, environment, stored, event_type, status, *time_ms)?;
    ops.extend(notifications(state, environment, stored, &event)?);
    Ok(write)
}

/// Queues the event for each notifier that the alert names, or that selects the event.
fn notifications(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &StoredAlert,
    event: &Event,
) -> Result<Vec<Op>, AdminError> {
    let mut ops = Vec::new();
    for (id, notifier) in notifiers::read_covering(state, environment, std::slice::from_ref(event))?
    {
        // A named notifier may have moved to another API since.
        let is_named =
            stored.alert.notifiers.contains(&id) && notifier.covers(stored.alert.api.as_deref());
        if is_named || notifier.selects(event) {
            ops.push(Batch::new(environment, &id, vec![event.clone()]).put_op());
        }
    }
    Ok(ops)
}

fn event_of(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    StoredAlert {
        id, name, alert, ..
    }: &StoredAlert,
    event: EventType,
    status: &stored_alerts::Status,
    time_ms: u64,
) -> Result<Event, AdminError> {
    let api = alert.api.as_deref();
    let api = api.map(|id| lookup::api(state, environment, id));
    Ok(Event {
        api: api.transpose()?.map(|api| Named {
            id: api.value.id.into(),
            name: api.value.name,
        }),
        alert: Some(AlertInfo {
            id: id.clone(),
            name: name.clone(),
            severity: alert.severity.name().to_owned(),
            description: alert.description.clone(),
            condition: status.condition.clone(),
            detail: status.detail.clone(),
        }),
        ..Event::new(event, environment, time_ms, ACTOR)
    })
}

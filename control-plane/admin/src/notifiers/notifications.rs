//! Adds to a write the notifications of its events, so that both are in one log entry.

use std::collections::{BTreeMap, btree_map::Entry};

use tidegate_control_access::decode;
use tidegate_control_notify::outbox::{Batch, NOTIFIERS, read_notifier};
use tidegate_model::notifier::{Event, EventType, Named};
use tidegate_state::{
    ApiRecord, Applications, Collection as _, Op, StateReader, SubscriptionRecord, Txn, query,
};

use super::{events, kind::NOTIFIERS_MAX};
use crate::{
    AdminError, lookup,
    reviews::{REVIEWS, Review, State},
    subscriptions::plan_names,
};

/// Appends one batch for each notifier that selects an event of `ops`. `txn` has their time and author.
pub(crate) fn add_notifications(
    state: &dyn StateReader,
    txn: &Txn,
    ops: &mut Vec<Op>,
) -> Result<(), AdminError> {
    let mut environments: Vec<_> = ops.iter().filter_map(environment_of).collect();
    environments.sort_unstable();
    environments.dedup();
    let mut batches = Vec::new();
    for environment in environments {
        // Concurrent writes can exceed the limit by a few.
        let notifiers = NOTIFIERS
            .list(state, environment, None, 2 * NOTIFIERS_MAX)?
            .items;
        if notifiers.is_empty() {
            continue;
        }
        let mut reader = EventReader {
            state,
            txn,
            environment,
            apis: BTreeMap::new(),
            applications: BTreeMap::new(),
            events: Vec::new(),
        };
        ops.iter().try_for_each(|op| reader.read(op))?;
        for stored in notifiers.iter().filter(|_| !reader.events.is_empty()) {
            let notifier = read_notifier(&stored.value)?;
            let selected: Vec<_> = reader
                .events
                .iter()
                .filter(|event| notifier.selects(event))
                .cloned()
                .collect();
            if !selected.is_empty() {
                batches.push(Batch::new(environment, &stored.value.id, selected).put_op());
            }
        }
    }
    ops.extend(batches);
    Ok(())
}

/// Returns the environment of an operation that may have an event.
fn environment_of(op: &Op) -> Option<&str> {
    match op {
        Op::PutApi(op) => Some(&op.environment),
        Op::Deploy(op) => Some(&op.environment),
        Op::SetApiState(op) => Some(&op.environment),
        Op::PutSubscription(op) => Some(&op.environment),
        Op::PutDocument(op) if op.kind == REVIEWS.kind => Some(&op.environment),
        _ => None,
    }
}

/// Collects the events of one environment, while it follows what the operations change.
struct EventReader<'a> {
    state: &'a dyn StateReader,
    txn: &'a Txn,
    environment: &'a str,
    /// By ID.
    apis: BTreeMap<String, Option<KnownApi>>,
    /// The names of the applications that the write has stored so far, by ID.
    applications: BTreeMap<String, String>,
    events: Vec<Event>,
}

struct KnownApi {
    record: ApiRecord,
    /// By ID; parsed on first use.
    plan_names: Option<BTreeMap<String, String>>,
}

impl EventReader<'_> {
    fn read(&mut self, op: &Op) -> Result<(), AdminError> {
        if environment_of(op).is_some_and(|environment| environment != self.environment) {
            return Ok(());
        }
        let (api_id, types) = match op {
            Op::PutApi(op) => {
                let before = self.api(&op.record.id)?.replace(KnownApi {
                    record: op.record.clone(),
                    plan_names: None,
                });
                (
                    &op.record.id,
                    before
                        .map(|before| events::of_api(&before.record, &op.record))
                        .unwrap_or_default(),
                )
            }
            Op::SetApiState(op) => {
                let changed = self
                    .api(&op.api_id)?
                    .as_mut()
                    .filter(|api| api.record.started != op.started);
                let event = changed.map(|api| {
                    api.record.started = op.started;
                    events::of_api_state(op.started)
                });
                (&op.api_id, Vec::from_iter(event))
            }
            Op::Deploy(op) => (&op.api_id, vec![EventType::ApiDeployed]),
            Op::PutSubscription(op) => return self.read_subscription(&op.record),
            Op::PutDocument(op) if op.kind == REVIEWS.kind => {
                let review: Review = decode(&op.record)?;
                let event = match review.state {
                    State::Draft => return Ok(()),
                    State::InReview => EventType::AskForReview,
                    State::ReviewOk => EventType::ReviewOk,
                    State::RequestForChanges => EventType::RequestForChanges,
                };
                let message = Some(review.message).filter(|message| !message.is_empty());
                let event = Event {
                    message,
                    ..self.event(event, &op.record.id)?
                };
                self.events.push(event);
                return Ok(());
            }
            Op::PutApplication(op) => {
                self.applications
                    .insert(op.record.id.clone(), op.record.name.clone());
                return Ok(());
            }
            _ => return Ok(()),
        };
        for event in types {
            let event = self.event(event, api_id)?;
            self.events.push(event);
        }
        Ok(())
    }

    fn read_subscription(&mut self, record: &SubscriptionRecord) -> Result<(), AdminError> {
        let before = query::subscription(self.state, self.environment, &record.id)?;
        for event in events::of_subscription(before.as_ref().map(|before| &before.value), record) {
            let failure = record
                .webhook
                .as_ref()
                .filter(|_| event == EventType::SubscriptionFailed);
            let event = Event {
                application: Some(self.application(&record.application_id)?),
                plan: Some(self.plan(record)?),
                subscription: Some(Named {
                    id: record.id.clone(),
                    name: String::new(),
                }),
                failure_cause: failure.map(|webhook| webhook.failure_cause.clone()),
                ..self.event(event, &record.api_id)?
            };
            self.events.push(event);
        }
        Ok(())
    }

    fn event(&mut self, event: EventType, api_id: &str) -> Result<Event, AdminError> {
        let name = self
            .api(api_id)?
            .as_ref()
            .map(|api| api.record.name.clone());
        Ok(Event {
            event,
            environment: self.environment.to_owned(),
            timestamp: self.txn.time_ms,
            actor: self.txn.actor.clone(),
            api: Some(Named {
                id: api_id.to_owned(),
                name: name.unwrap_or_default(),
            }),
            application: None,
            plan: None,
            subscription: None,
            failure_cause: None,
            message: None,
            alert: None,
        })
    }

    fn api(&mut self, id: &str) -> Result<&mut Option<KnownApi>, AdminError> {
        Ok(match self.apis.entry(id.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(vacant) => {
                let stored = query::api(self.state, self.environment, id)?;
                vacant.insert(stored.map(|stored| KnownApi {
                    record: stored.value,
                    plan_names: None,
                }))
            }
        })
    }

    fn plan(&mut self, subscription: &SubscriptionRecord) -> Result<Named, AdminError> {
        let (id, mut name) = (subscription.plan_id.clone(), None);
        if let Some(api) = self.api(&subscription.api_id)? {
            if api.plan_names.is_none() {
                api.plan_names = Some(plan_names(&lookup::type_and_plans(&api.record)?));
            }
            name = api
                .plan_names
                .as_ref()
                .and_then(|names| names.get(&id))
                .cloned();
        }
        Ok(Named {
            id,
            name: name.unwrap_or_default(),
        })
    }

    fn application(&self, id: &str) -> Result<Named, AdminError> {
        let name = match self.applications.get(id) {
            Some(name) => Some(name.clone()),
            None => Applications
                .get(self.state, self.environment, id)?
                .map(|stored| stored.value.name),
        };
        Ok(Named {
            id: id.to_owned(),
            name: name.unwrap_or_default(),
        })
    }
}

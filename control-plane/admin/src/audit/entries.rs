//! Describes operations as audit entries. Events have the names of Gravitee APIM 4.6 where it has them.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_control_access::{Membership, Target, decode};
use tidegate_control_distribution::rollouts::Rollout;
use tidegate_control_notify::outbox::read_notifier;
use tidegate_state::{
    Applications, AssetKind, AssetRecord, Collection as _, DocumentRecord, Documents, Op,
    RolloutSubject, StateReader, SubscriptionRecord, TokenRecord, audit::AuditEntry, level,
    op::PutApi, query,
};

use super::{patch::Patches, values};
use crate::{
    AdminError,
    alerts::{ALERTS, read_alert},
    apis::{plan_id, take_plans, text},
    inbox::INBOXES,
    lookup,
    media::{self, Media},
    notifiers::{is_queue, subscription_events},
    pages,
    reviews::{Review, State},
    rollouts::{Named, RolloutEvent},
};

/// Beyond this many entries, plans stay in the patch of their API, so that the write fits into its log entry.
const ITEMISED_MAX: usize = 500;

/// Collects the entries of one write.
pub(super) struct Entries<'a> {
    state: &'a dyn StateReader,
    ops: &'a [Op],
    patches: Patches,
    entries: Vec<AuditEntry>,
}

impl<'a> Entries<'a> {
    pub(super) fn of(
        state: &'a dyn StateReader,
        ops: &'a [Op],
        patches: Patches,
    ) -> Result<Vec<AuditEntry>, AdminError> {
        let mut collected = Self {
            state,
            ops,
            patches,
            entries: Vec::new(),
        };
        ops.iter().try_for_each(|op| collected.operation(op))?;
        Ok(collected.entries)
    }

    fn operation(&mut self, op: &Op) -> Result<(), AdminError> {
        match op {
            Op::PutApi(op) => self.put_api(op)?,
            Op::DeleteApi(op) => {
                self.api_event(&op.environment, &op.id, "API_DELETED", json!({}))?
            }
            Op::Deploy(op) => {
                let rollback_of = (op.rollback_of > 0).then_some(op.rollback_of);
                let details = json!({"deployment": op.number, "rollbackOf": rollback_of, "label": op.label, "message": op.message});
                self.api_event(
                    &op.environment,
                    &op.api_id,
                    rollback_of.map_or("API_DEPLOYED", |_| "API_ROLLBACKED"),
                    details,
                )?;
            }
            Op::SetApiState(op) => {
                let event = if op.started {
                    "API_STARTED"
                } else {
                    "API_STOPPED"
                };
                self.api_event(
                    &op.environment,
                    &op.api_id,
                    event,
                    json!({"started": op.started}),
                )?;
            }
            Op::PutApplication(op) => {
                self.application(&op.environment, &op.record.id, Some(&op.record))?
            }
            Op::DeleteApplication(op) => self.application(&op.environment, &op.id, None)?,
            Op::PutSubscription(op) => self.subscription(&op.environment, &op.record)?,
            Op::PutAsset(op) => self.asset(
                &op.environment,
                op.record.kind(),
                &op.record.id,
                Some(&op.record),
            )?,
            Op::DeleteAsset(op) => self.asset(&op.environment, op.kind(), &op.id, None)?,
            Op::DeployAsset(op) => self.event(
                entry(&op.environment, op.kind().name(), &op.id, ""),
                "DEPLOYED",
                json!({"deployment": op.number}),
            ),
            Op::WithdrawAsset(op) => self.event(
                entry(&op.environment, op.kind().name(), &op.id, ""),
                "UNDEPLOYED",
                json!({}),
            ),
            Op::PutToken(op) => self.token(&op.record, true),
            Op::DeleteToken(op) => query::token(self.state, &op.id)?
                .iter()
                .for_each(|token| self.token(&token.value, false)),
            Op::PutDocument(op) if media::is_internal(&op.kind) => {}
            Op::PutDocument(op) => {
                self.document(&op.environment, &op.kind, &op.record.id, Some(&op.record))?
            }
            Op::DeleteDocument(op) => self.document(&op.environment, &op.kind, &op.id, None)?,
            op => self.cluster_operation(op),
        }
        Ok(())
    }

    fn cluster_operation(&mut self, op: &Op) {
        let global = |kind, id: &dyn std::fmt::Display| entry("", kind, &id.to_string(), "");
        let (entry, verb, details) = match op {
            Op::PutEnvironment(op) => (
                entry(&op.id, "environment", &op.id, &op.id),
                "CREATED",
                json!({}),
            ),
            Op::DeleteEnvironment(op) => (
                entry("", "environment", &op.id, &op.id),
                "DELETED",
                json!({}),
            ),
            Op::RevokeIdentity(op) => (global("identity", &op.id), "REVOKED", json!({})),
            Op::PutAuthority(op) => (global("authority", &op.record.number), "CREATED", json!({})),
            Op::PutSigningKey(op) => (global("signing-key", &op.record.id), "CREATED", json!({})),
            Op::PutKeyset(op) => (global("keyset", &op.version), "CREATED", json!({})),
            Op::PutCluster(op) => (
                global("cluster", &op.cluster_id),
                "UPDATED",
                json!({"epoch": op.epoch}),
            ),
            Op::SetFeatureLevel(op) => (
                global("cluster", &""),
                "UPDATED",
                json!({"featureLevel": op.level}),
            ),
            // The rest is what nodes and edges do by themselves, or is recorded as an action.
            _ => return,
        };
        self.event(entry, verb, details);
    }

    /// Adds the change of a value, unless there is none. Without an event of its own, the entry is a
    /// creation, an update or a deletion.
    fn change(&mut self, entry: AuditEntry, before: Option<Value>, after: Option<Value>) {
        let verb = match (&before, &after) {
            _ if before == after => return,
            (None, _) => "CREATED",
            (_, None) => "DELETED",
            _ => "UPDATED",
        };
        let patch = self.patches.between(
            before.unwrap_or_else(|| json!({})),
            after.unwrap_or_else(|| json!({})),
        );
        let event = if entry.event.is_empty() {
            event_name(&entry.kind, verb)
        } else {
            entry.event
        };
        self.entries.push(AuditEntry {
            event,
            patch,
            ..entry
        });
    }

    /// Adds the event `<KIND>_<verb>`, whose patch adds `details`.
    fn event(&mut self, entry: AuditEntry, verb: &str, details: Value) {
        self.change(
            AuditEntry {
                event: event_name(&entry.kind, verb),
                ..entry
            },
            None,
            Some(values::present(details)),
        );
    }

    fn api_event(
        &mut self,
        environment: &str,
        id: &str,
        event: &str,
        details: Value,
    ) -> Result<(), AdminError> {
        let written = self.ops.iter().find_map(|op| match op {
            Op::PutApi(op) if op.record.id == id => Some(op.record.name.clone()),
            _ => None,
        });
        let name = written.or(query::api(self.state, environment, id)?.map(|api| api.value.name));
        let entry = AuditEntry {
            event: event.to_owned(),
            api_id: id.to_owned(),
            ..entry(environment, "api", id, &name.unwrap_or_default())
        };
        self.change(entry, None, Some(values::present(details)));
        Ok(())
    }

    fn put_api(
        &mut self,
        PutApi {
            environment,
            record,
        }: &PutApi,
    ) -> Result<(), AdminError> {
        let of_api = |kind, id, name| AuditEntry {
            api_id: record.id.clone(),
            ..entry(environment, kind, id, name)
        };
        let mut after = lookup::document(record)?;
        after["started"] = record.started.into();
        let Some(stored) = query::api(self.state, environment, &record.id)? else {
            self.change(of_api("api", &record.id, &record.name), None, Some(after));
            return Ok(());
        };
        let mut before = lookup::document(&stored.value)?;
        before["started"] = stored.value.started.into();
        let (old_plans, new_plans) =
            match self.entries.len() + record.plan_ids.len() + stored.value.plan_ids.len() {
                ..=ITEMISED_MAX => (take_plans(&mut before), take_plans(&mut after)),
                _ => Default::default(),
            };
        self.change(
            of_api("api", &record.id, &record.name),
            Some(before),
            Some(after),
        );
        for id in old_plans
            .iter()
            .chain(&new_plans)
            .filter_map(plan_id)
            .collect::<BTreeSet<_>>()
        {
            let [before, after] = [&old_plans, &new_plans]
                .map(|plans| plans.iter().find(|plan| plan_id(plan) == Some(id)));
            let name = after
                .or(before)
                .and_then(|plan| text(plan, "name"))
                .unwrap_or_default();
            let event = match [before, after].map(|plan| plan.and_then(|plan| text(plan, "status")))
            {
                [Some(old), Some(new)] if old != new => event_name("plan", new),
                _ => String::new(),
            };
            self.change(
                AuditEntry {
                    event,
                    ..of_api("plan", id, name)
                },
                before.cloned(),
                after.cloned(),
            );
        }
        Ok(())
    }

    fn application(
        &mut self,
        environment: &str,
        id: &str,
        after: Option<&tidegate_state::ApplicationRecord>,
    ) -> Result<(), AdminError> {
        let before = Applications
            .get(self.state, environment, id)?
            .map(|before| before.value);
        let name = after.or(before.as_ref()).map_or("", |record| &record.name);
        let entry = AuditEntry {
            application_id: id.to_owned(),
            ..entry(environment, "application", id, name)
        };
        self.change(
            entry,
            before.as_ref().map(values::application),
            after.map(values::application),
        );
        Ok(())
    }

    fn subscription(
        &mut self,
        environment: &str,
        after: &SubscriptionRecord,
    ) -> Result<(), AdminError> {
        let before =
            query::subscription(self.state, environment, &after.id)?.map(|before| before.value);
        let event = before
            .as_ref()
            .and_then(|before| subscription_events(Some(before), after).first().copied());
        let entry = AuditEntry {
            event: event.map_or("", <&str>::from).to_owned(),
            api_id: after.api_id.clone(),
            application_id: after.application_id.clone(),
            ..entry(environment, "subscription", &after.id, "")
        };
        self.change(
            entry,
            before.as_ref().map(values::subscription),
            Some(values::subscription(after)),
        );
        Ok(())
    }

    fn asset(
        &mut self,
        environment: &str,
        kind: AssetKind,
        id: &str,
        after: Option<&AssetRecord>,
    ) -> Result<(), AdminError> {
        let before = kind
            .get(self.state, environment, id)?
            .map(|before| before.value);
        let name = after.or(before.as_ref()).map_or("", |record| &record.name);
        let [before, after] = [before.as_ref(), after]
            .map(|record| record.and_then(|record| serde_json::from_slice(&record.document).ok()));
        self.change(entry(environment, kind.name(), id, name), before, after);
        Ok(())
    }

    fn token(&mut self, token: &TokenRecord, is_created: bool) {
        let value = Some(values::token(token));
        let event = match (token.is_session, is_created) {
            (true, true) => "USER_CONNECTED",
            (true, false) => "USER_DISCONNECTED",
            (false, _) => "",
        };
        let (before, after) = if is_created {
            (None, value)
        } else {
            (value, None)
        };
        self.change(
            AuditEntry {
                event: event.to_owned(),
                ..entry("", "token", &token.id, &token.name)
            },
            before,
            after,
        );
    }

    fn document(
        &mut self,
        environment: &str,
        kind: &str,
        id: &str,
        after: Option<&DocumentRecord>,
    ) -> Result<(), AdminError> {
        if kind == INBOXES.kind || is_queue(kind) {
            return Ok(());
        }
        if pages::is_derived(kind) {
            return Ok(());
        }
        let documents = Documents {
            kind,
            level: level::DOCUMENTS,
            is_global: environment.is_empty(),
        };
        let before = documents
            .get(self.state, environment, id)?
            .map(|before| before.value);
        let Some(record) = after.or(before.as_ref()) else {
            return Ok(());
        };
        if let Some(subject) = Rollout::subject(kind, id) {
            return self.rollout(environment, subject, record);
        }
        let entry = match kind {
            "password" => {
                self.event(entry("", kind, id, id), "CHANGED", json!({}));
                return Ok(());
            }
            "review" => return self.review(environment, id, &decode(record)?),

            "page" => AuditEntry {
                api_id: pages::api_of(record)?,
                ..entry(environment, kind, id, &record.name)
            },
            "alert" => AuditEntry {
                api_id: read_alert(record)?.api.unwrap_or_default(),
                ..entry(environment, kind, id, &record.name)
            },
            "alert-mute" => return self.mute(environment, id, record),
            "media" => {
                let Media { name, api, .. } = decode(record)?;
                AuditEntry {
                    api_id: api.unwrap_or_default(),
                    ..entry(environment, kind, id, &name)
                }
            }
            "notifier" => AuditEntry {
                api_id: read_notifier(record)?.api.unwrap_or_default(),
                ..entry(environment, kind, id, &record.name)
            },
            "membership" => membership_entry(&decode(record)?),
            "environment" => entry(id, "environment-settings", id, id),
            _ => entry(environment, kind, id, &record.name),
        };
        let value = |record: &DocumentRecord| {
            let mut document: Value = decode(record)?;
            // A login has a record of its own.
            document
                .as_object_mut()
                .map(|fields| fields.shift_remove("lastLoginMs"));
            Ok::<_, AdminError>(document)
        };
        self.change(
            entry,
            before.as_ref().map(value).transpose()?,
            after.map(value).transpose()?,
        );
        Ok(())
    }

    fn mute(
        &mut self,
        environment: &str,
        id: &str,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let alert = ALERTS
            .get(self.state, environment, id)?
            .map(|alert| alert.value)
            .unwrap_or_default();
        let entry = AuditEntry {
            api_id: read_alert(&alert)?.api.unwrap_or_default(),
            ..entry(environment, "alert", id, &alert.name)
        };
        self.event(entry, "MUTE_CHANGED", decode(record)?);
        Ok(())
    }

    fn rollout(
        &mut self,
        environment: &str,
        subject: RolloutSubject,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let Some(event) = RolloutEvent::of(self.state, environment, &subject, record)? else {
            return Ok(());
        };
        let details = json!({"deployment": event.deployment, "message": event.message});
        if subject.asset.is_none() {
            return self.api_event(
                environment,
                &subject.id,
                &event_name("api", event.verb),
                details,
            );
        }
        let Named { subject, name, .. } = Named::read(self.state, environment, subject)?;
        self.event(
            entry(environment, subject.kind(), &subject.id, &name),
            event.verb,
            details,
        );
        Ok(())
    }

    fn review(
        &mut self,
        environment: &str,
        api_id: &str,
        review: &Review,
    ) -> Result<(), AdminError> {
        let event = match review.state {
            State::Draft => return Ok(()),
            State::InReview => "API_REVIEW_ASKED",
            State::ReviewOk => "API_REVIEW_ACCEPTED",
            State::RequestForChanges => "API_REVIEW_REJECTED",
        };
        self.api_event(
            environment,
            api_id,
            event,
            json!({"message": review.message}),
        )
    }
}

fn entry(environment: &str, kind: &str, id: &str, name: &str) -> AuditEntry {
    AuditEntry {
        environment: environment.to_owned(),
        kind: kind.to_owned(),
        id: id.to_owned(),
        name: name.to_owned(),
        ..AuditEntry::default()
    }
}

/// Returns an entry whose ID is the member.
fn membership_entry(Membership { target, member, .. }: &Membership) -> AuditEntry {
    let entry = entry(
        target.environment(),
        "membership",
        &member.to_string(),
        &format!("{member} in {target}"),
    );
    match target {
        Target::Api(_, id) => AuditEntry {
            api_id: id.clone(),
            ..entry
        },
        Target::Application(_, id) => AuditEntry {
            application_id: id.clone(),
            ..entry
        },
        _ => entry,
    }
}

fn event_name(kind: &str, verb: &str) -> String {
    let kind = match kind {
        "user-group" => "group",
        "organization" => "organization-flows",
        kind => kind,
    };
    format!("{kind}_{verb}").to_uppercase().replace('-', "_")
}

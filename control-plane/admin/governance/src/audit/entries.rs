//! Describes operations as audit entries.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_control_access::{Membership, Target, decode};
use tidegate_control_admin_apis::{
    deployments::Named,
    review_state::{Review, State},
    rollouts::RolloutEvent,
};
use tidegate_control_admin_core::{
    AdminError,
    asset_kinds::asset_kind,
    audit_log,
    audit_log::Patches,
    definition::{PlanStage, plan_id, take_plans, text},
    lookup,
};
use tidegate_control_admin_monitoring::{
    notifiers::subscription_events,
    stored_alerts::{ALERTS, read_alert},
};
use tidegate_control_admin_portal::{media::Media, pages};
use tidegate_control_distribution::rollouts::Rollout;
use tidegate_control_notify::outbox::read_notifier;
use tidegate_model::{Kind, audit_event::AuditEvent, kind::Verb};
use tidegate_state::{
    Applications, AssetKind, AssetRecord, Collection as _, DocumentRecord, Documents, Op,
    RolloutSubject, StateReader, SubscriptionRecord, TokenRecord, audit::AuditEntry, level,
    op::PutApi, query,
};

use super::values;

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
                self.api_event(&op.environment, &op.id, Verb::Deleted, json!({}))?
            }
            Op::Deploy(op) => {
                let rollback_of = (op.rollback_of > 0).then_some(op.rollback_of);
                let details = json!({"deployment": op.number, "rollbackOf": rollback_of, "label": op.label, "message": op.message});
                self.api_event(
                    &op.environment,
                    &op.api_id,
                    rollback_of.map_or(Verb::Deployed, |_| Verb::Rollbacked),
                    details,
                )?;
            }
            Op::SetApiState(op) => {
                let event = if op.started {
                    Verb::Started
                } else {
                    Verb::Stopped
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
                entry(&op.environment, asset_kind(op.kind()), &op.id, ""),
                Verb::Deployed,
                json!({"deployment": op.number}),
            ),
            Op::WithdrawAsset(op) => self.event(
                entry(&op.environment, asset_kind(op.kind()), &op.id, ""),
                Verb::Undeployed,
                json!({}),
            ),
            Op::PutToken(op) => self.token(&op.record, true),
            Op::DeleteToken(op) => query::token(self.state, &op.id)?
                .iter()
                .for_each(|token| self.token(&token.value, false)),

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
                entry(&op.id, Kind::Environment, &op.id, &op.id),
                Verb::Created,
                json!({}),
            ),
            Op::DeleteEnvironment(op) => (
                entry("", Kind::Environment, &op.id, &op.id),
                Verb::Deleted,
                json!({}),
            ),
            Op::RevokeIdentity(op) => (global(Kind::Identity, &op.id), Verb::Revoked, json!({})),
            Op::PutAuthority(op) => (
                global(Kind::Authority, &op.record.number),
                Verb::Created,
                json!({}),
            ),
            Op::PutSigningKey(op) => (
                global(Kind::SigningKey, &op.record.id),
                Verb::Created,
                json!({}),
            ),
            Op::PutKeyset(op) => (global(Kind::Keyset, &op.version), Verb::Created, json!({})),
            Op::PutCluster(op) => (
                global(Kind::Cluster, &op.cluster_id),
                Verb::Updated,
                json!({"epoch": op.epoch}),
            ),
            Op::SetFeatureLevel(op) => (
                global(Kind::Cluster, &""),
                Verb::Updated,
                json!({"featureLevel": op.level}),
            ),
            // The rest is what nodes and edges do by themselves, or is recorded as an action.
            _ => return,
        };
        self.event(entry, verb, details);
    }

    /// Adds the change of a value, unless there is none. Without an event of its own, the entry is a
    /// creation, an update or a deletion.
    fn change(&mut self, entry: Draft, before: Option<Value>, after: Option<Value>) {
        let verb = match (&before, &after) {
            _ if before == after => return,
            (None, _) => Verb::Created,
            (_, None) => Verb::Deleted,
            _ => Verb::Updated,
        };
        let patch = self.patches.between(
            before.unwrap_or_else(|| json!({})),
            after.unwrap_or_else(|| json!({})),
        );
        let Draft {
            event,
            kind,
            environment,
            id,
            name,
            api_id,
            application_id,
        } = entry;
        let event = event.unwrap_or(AuditEvent::Of(kind, verb));
        debug_assert!(
            AuditEvent::all().any(|known| known == event),
            "{event} is not declared"
        );
        let (event, kind) = (event.to_string(), kind.to_string());
        self.entries.push(AuditEntry {
            event,
            kind,
            environment,
            id,
            name,
            api_id,
            application_id,
            patch,
        });
    }

    /// Adds the event `<KIND>_<verb>`, whose patch adds `details`.
    fn event(&mut self, entry: Draft, verb: Verb, details: Value) {
        self.change(
            Draft {
                event: Some(AuditEvent::Of(entry.kind, verb)),
                ..entry
            },
            None,
            Some(audit_log::present(details)),
        );
    }

    fn api_event(
        &mut self,
        environment: &str,
        id: &str,
        verb: Verb,
        details: Value,
    ) -> Result<(), AdminError> {
        let written = self.ops.iter().find_map(|op| match op {
            Op::PutApi(op) if op.record.id == id => Some(op.record.name.clone()),
            _ => None,
        });
        let name = written.or(query::api(self.state, environment, id)?.map(|api| api.value.name));
        let entry = Draft {
            event: Some(AuditEvent::Of(Kind::Api, verb)),
            api_id: id.to_owned(),
            ..entry(environment, Kind::Api, id, &name.unwrap_or_default())
        };
        self.change(entry, None, Some(audit_log::present(details)));
        Ok(())
    }

    fn put_api(
        &mut self,
        PutApi {
            environment,
            record,
        }: &PutApi,
    ) -> Result<(), AdminError> {
        let of_api = |kind, id, name| Draft {
            api_id: record.id.clone(),
            ..entry(environment, kind, id, name)
        };
        let mut after = lookup::document(record)?;
        after["started"] = record.started.into();
        let Some(stored) = query::api(self.state, environment, &record.id)? else {
            self.change(
                of_api(Kind::Api, &record.id, &record.name),
                None,
                Some(after),
            );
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
            of_api(Kind::Api, &record.id, &record.name),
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
                [Some(old), Some(new)] if old != new => {
                    after.map(|plan| AuditEvent::Of(Kind::Plan, plan_verb(PlanStage::of(plan))))
                }
                _ => None,
            };
            self.change(
                Draft {
                    event,
                    ..of_api(Kind::Plan, id, name)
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
        let entry = Draft {
            application_id: id.to_owned(),
            ..entry(environment, Kind::Application, id, name)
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
        let entry = Draft {
            event: event.map(AuditEvent::Subscription),
            api_id: after.api_id.clone(),
            application_id: after.application_id.clone(),
            ..entry(environment, Kind::Subscription, &after.id, "")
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
        self.change(
            entry(environment, asset_kind(kind), id, name),
            before,
            after,
        );
        Ok(())
    }

    fn token(&mut self, token: &TokenRecord, is_created: bool) {
        let value = Some(values::token(token));
        let verb = if is_created {
            Verb::Connected
        } else {
            Verb::Disconnected
        };
        let event = token.is_session.then_some(AuditEvent::Of(Kind::User, verb));
        let (before, after) = if is_created {
            (None, value)
        } else {
            (value, None)
        };
        self.change(
            Draft {
                event,
                ..entry("", Kind::Token, &token.id, &token.name)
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
        let kind: Kind = kind
            .parse()
            .map_err(|_unknown| AdminError::Internal(format!("unknown kind {kind}")))?;
        let is_event_of_other = matches!(
            kind,
            Kind::Review | Kind::Rollout | Kind::AssetRollout | Kind::AlertMute
        );
        if kind.declaration().audit.is_empty() && !is_event_of_other {
            return Ok(());
        }
        let documents = Documents {
            kind: kind.name(),
            level: level::DOCUMENTS,
            is_global: environment.is_empty(),
        };
        let before = documents
            .get(self.state, environment, id)?
            .map(|before| before.value);
        let Some(record) = after.or(before.as_ref()) else {
            return Ok(());
        };
        if let Some(subject) = Rollout::subject(kind.name(), id) {
            return self.rollout(environment, subject, record);
        }
        let entry = match kind {
            Kind::Password => {
                self.event(entry("", kind, id, id), Verb::Changed, json!({}));
                return Ok(());
            }
            Kind::Review => return self.review(environment, id, &decode(record)?),

            Kind::Page => Draft {
                api_id: pages::api_of(record)?,
                ..entry(environment, kind, id, &record.name)
            },
            Kind::Alert => Draft {
                api_id: read_alert(record)?.api.unwrap_or_default(),
                ..entry(environment, kind, id, &record.name)
            },
            Kind::AlertMute => return self.mute(environment, id, record),
            Kind::Media => {
                let Media { name, api, .. } = decode(record)?;
                Draft {
                    api_id: api.unwrap_or_default(),
                    ..entry(environment, kind, id, &name)
                }
            }
            Kind::Notifier => Draft {
                api_id: read_notifier(record)?.api.unwrap_or_default(),
                ..entry(environment, kind, id, &record.name)
            },
            Kind::Membership => membership_entry(&decode(record)?),
            Kind::Environment => entry(id, Kind::EnvironmentSettings, id, id),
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
        let entry = Draft {
            api_id: read_alert(&alert)?.api.unwrap_or_default(),
            ..entry(environment, Kind::Alert, id, &alert.name)
        };
        self.event(entry, Verb::MuteChanged, decode(record)?);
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
            return self.api_event(environment, &subject.id, event.verb, details);
        }
        let Named { subject, name, .. } = Named::read(self.state, environment, subject)?;
        self.event(
            entry(
                environment,
                subject.asset.map_or(Kind::Api, asset_kind),
                &subject.id,
                &name,
            ),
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
            State::InReview => Verb::ReviewAsked,
            State::ReviewOk => Verb::ReviewAccepted,
            State::RequestForChanges => Verb::ReviewRejected,
        };
        self.api_event(
            environment,
            api_id,
            event,
            json!({"message": review.message}),
        )
    }
}

/// An entry without its patch.
struct Draft {
    /// `None` for the creation, update or deletion of its object.
    event: Option<AuditEvent>,
    kind: Kind,
    environment: String,
    id: String,
    name: String,
    api_id: String,
    application_id: String,
}

fn entry(environment: &str, kind: Kind, id: &str, name: &str) -> Draft {
    Draft {
        event: None,
        kind,
        environment: environment.to_owned(),
        id: id.to_owned(),
        name: name.to_owned(),
        api_id: String::new(),
        application_id: String::new(),
    }
}

fn plan_verb(stage: PlanStage) -> Verb {
    match stage {
        PlanStage::Staging => Verb::Staging,
        PlanStage::Published => Verb::Published,
        PlanStage::Deprecated => Verb::Deprecated,
        PlanStage::Closed => Verb::Closed,
    }
}

/// Returns an entry whose ID is the member.
fn membership_entry(Membership { target, member, .. }: &Membership) -> Draft {
    let entry = entry(
        target.environment(),
        Kind::Membership,
        &member.to_string(),
        &format!("{member} in {target}"),
    );
    match target {
        Target::Api(_, id) => Draft {
            api_id: id.clone(),
            ..entry
        },
        Target::Application(_, id) => Draft {
            application_id: id.clone(),
            ..entry
        },
        _ => entry,
    }
}

//! What subscriptions may become. Decisions only; each carries the object that edges get.

use std::collections::BTreeMap;

use aws_lc_rs::digest;
use bytes::Bytes;
use serde_json::Value;
use tidegate_model::{
    ApiId, ApplicationId, IdError, KeyObject, PlanId, SubscriptionId, SubscriptionObject,
};
use tidegate_state::{
    ApplicationRecord, Applications, Resource, ResourceKind, StateReader, SubscriptionRecord,
    SubscriptionStatus, op::PutSubscription, query,
};

use super::{
    create::{Origin, raise_revision, refuse_second, subscribable},
    keys,
    rotate::refuse_ended,
};
use crate::{
    Decision, Fault,
    apis::{find_plan, plan_id, text},
    lookup, resource,
};

/// Subscriptions read at once.
const PAGE: usize = 500;

/// The security of a plan as its policy is called; empty for a push plan.
pub(super) fn security_of(plan: &Value) -> String {
    let security = plan.get("security");
    let kind = security.and_then(|security| text(security, "type"));
    kind.unwrap_or_default()
        .to_ascii_lowercase()
        .replace('_', "-")
}

pub(super) fn each_of_application(
    state: &dyn StateReader,
    environment: &str,
    application_id: &str,
    mut visit: impl FnMut(Resource<SubscriptionRecord>) -> Result<(), Fault>,
) -> Result<(), Fault> {
    let mut after = None;
    loop {
        let page = query::subscriptions_of_application(
            state,
            environment,
            application_id,
            after.as_deref(),
            PAGE,
        )?;
        for found in page.items {
            visit(found)?;
        }
        match page.next {
            Some(next) => after = Some(next),
            None => return Ok(()),
        }
    }
}

/// A step in the life of a subscription (as in Gravitee APIM 4.6).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Accept,
    Reject,
    Pause,
    Resume,
    Close,
}

impl Step {
    fn target(self) -> SubscriptionStatus {
        match self {
            Self::Accept | Self::Resume => SubscriptionStatus::Accepted,
            Self::Reject => SubscriptionStatus::Rejected,
            Self::Pause => SubscriptionStatus::Paused,
            Self::Close => SubscriptionStatus::Closed,
        }
    }

    fn is_allowed_from(self, status: SubscriptionStatus) -> bool {
        match self {
            Self::Accept | Self::Reject => status == SubscriptionStatus::Pending,
            Self::Pause => status == SubscriptionStatus::Accepted,
            Self::Resume => status == SubscriptionStatus::Paused,
            Self::Close => status.is_open(),
        }
    }
}

/// Decides a step.
pub(super) fn step(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    step: Step,
) -> Result<Decision, Fault> {
    match steppable(state, environment, id, step)? {
        None => Ok(Decision::default()),
        Some(stored) => change(state, environment, &stored, |record| {
            record.set_status(step.target());
            Ok(())
        }),
    }
}

/// The key that a subscription gets when it is accepted, if its plan has keys.
#[derive(Debug, Clone)]
pub(super) struct FirstKey {
    pub key: String,
    /// True if the client chose it.
    pub is_custom: bool,
    /// Scoped idempotency key of the call: the id of the key follows from it.
    pub seed: String,
}

/// Decides that a subscription is accepted, for `period`.
pub(super) fn accept(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    period: Period,
    first: &FirstKey,
) -> Result<Decision, Fault> {
    let Some(stored) = steppable(state, environment, id, Step::Accept)? else {
        return Ok(Decision::default());
    };
    change(state, environment, &stored, |record| {
        record.set_status(Step::Accept.target());
        period.set(record)?;
        let mut offer = lookup::offer(&lookup::api(state, environment, &record.api_id)?.value)?;
        if has_keys(&mut offer, &record.plan_id) {
            let key = keys::made(state, environment, &offer, &first.key, &first.seed)?;
            refuse_ended(state, environment, &key)?;
            record.keys.push(key);
        } else if first.is_custom {
            return Err(Fault::field("api_key", "no key: the plan has no keys"));
        }
        Ok(())
    })
}

/// The subscription to take a step, or `None` if it is there already.
fn steppable(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    step: Step,
) -> Result<Option<Resource<SubscriptionRecord>>, Fault> {
    let stored = lookup::subscription(state, environment, id)?;
    let status = stored.value.status();
    if status == step.target() && step != Step::Resume {
        return Ok(None);
    }
    if !step.is_allowed_from(status) {
        let message = format!("the subscription is {}", status_name(status));
        return Err(Fault::refused("SUBSCRIPTION_STATE", message));
    }
    Ok(Some(stored))
}

/// When a subscription is valid, in milliseconds since 1970: `None` keeps what is set, 0 clears it.
#[derive(Debug, Clone, Copy)]
pub(super) struct Period {
    pub starting_ms: Option<u64>,
    pub ending_ms: Option<u64>,
}

impl Period {
    fn set(self, record: &mut SubscriptionRecord) -> Result<(), Fault> {
        let optional = |given: u64| Some(given).filter(|ms| *ms != 0);
        if let Some(given) = self.starting_ms {
            record.starting_ms = optional(given);
        }
        if let Some(given) = self.ending_ms {
            record.ending_ms = optional(given);
        }
        check_period(record)
    }
}

/// Decides a new period of validity and, if given, new metadata.
pub(super) fn update(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    period: Period,
    metadata: Option<&BTreeMap<String, String>>,
) -> Result<Decision, Fault> {
    let stored = lookup::subscription(state, environment, id)?;
    change(state, environment, &stored, |record| {
        if let Some(metadata) = metadata {
            record.metadata.clone_from(metadata);
        }
        period.set(record)
    })
}

/// Decides that a subscription moves to another plan of its API with the same security.
pub(super) fn transfer(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
    plan: &str,
) -> Result<Decision, Fault> {
    let stored = lookup::subscription(state, environment, id)?;
    let record = &stored.value;
    if !record.status().is_open() {
        let message = format!("the subscription is {}", status_name(record.status()));
        return Err(Fault::refused("SUBSCRIPTION_STATE", message));
    }
    let api = lookup::api(state, environment, &record.api_id)?;
    let application =
        resource::find(state, environment, Applications, &record.application_id)?.value;
    let mut offer = lookup::offer(&api.value)?;
    let before = find_plan(&mut offer, &record.plan_id).map(|plan| security_of(plan));
    let wanted = find_plan(&mut offer, plan).ok_or_else(|| Fault::not_found("plan", plan))?;
    let plan_id = plan_id(wanted).unwrap_or_default().to_owned();
    if plan_id == record.plan_id {
        return Ok(Decision::default());
    }
    let security = subscribable(wanted, &application, Origin::New)?;
    if before.as_ref() != Some(&security) {
        let before = before.unwrap_or_default();
        let message = format!("the plan has the security {security}, not {before}");
        return Err(Fault::refused("PLAN_SECURITY", message));
    }
    refuse_second(state, environment, &api.value.id, &plan_id, &application.id)?;
    let mut decision = change(state, environment, &stored, |record| {
        record.plan_id = plan_id;
        Ok(())
    })?;
    decision.relies_on(ResourceKind::Api, environment, &api.value.id, api.revision);
    raise_revision(&mut decision, environment, application);
    Ok(decision)
}

/// Edits a stored subscription, and says nothing if that changes nothing.
pub(super) fn change(
    state: &dyn StateReader,
    environment: &str,
    stored: &Resource<SubscriptionRecord>,
    edit: impl FnOnce(&mut SubscriptionRecord) -> Result<(), Fault>,
) -> Result<Decision, Fault> {
    let mut decision = Decision::default();
    let mut record = stored.value.clone();
    edit(&mut record)?;
    if record == stored.value {
        return Ok(decision);
    }
    let application = resource::find(state, environment, Applications, &record.application_id)?;
    decision.relies_on(
        ResourceKind::Subscription,
        environment,
        &record.id,
        stored.revision,
    );
    let (id, revision) = (&application.value.id, application.revision);
    decision.relies_on(ResourceKind::Application, environment, id, revision);
    put(&mut decision, environment, record, &application.value)?;
    Ok(decision)
}

/// Adds the writing of a subscription to a decision, with the object that edges get.
pub(super) fn put(
    decision: &mut Decision,
    environment: &str,
    record: SubscriptionRecord,
    application: &ApplicationRecord,
) -> Result<(), Fault> {
    let object = match record.status() {
        SubscriptionStatus::Accepted => Some(object(&record, application)?),
        SubscriptionStatus::Pending
        | SubscriptionStatus::Rejected
        | SubscriptionStatus::Paused
        | SubscriptionStatus::Closed
        | SubscriptionStatus::Unspecified => None,
    };
    let environment = environment.to_owned();
    decision.ops.push(
        PutSubscription {
            environment,
            record,
            object,
        }
        .into(),
    );
    Ok(())
}

/// SHA-256 of a PEM certificate's DER in hexadecimal: edges compare, they need not know it.
fn fingerprint(pem: &str) -> Option<String> {
    let (_, certificate) = x509_parser::pem::parse_x509_pem(pem.as_bytes()).ok()?;
    let digest = digest::digest(&digest::SHA256, &certificate.contents);
    let digits = digest.as_ref().iter().map(|byte| format!("{byte:02x}"));
    Some(digits.collect())
}

/// The bytes edges get of an accepted subscription: no revoked keys, hashes only.
pub(super) fn object(
    record: &SubscriptionRecord,
    application: &ApplicationRecord,
) -> Result<Bytes, Fault> {
    let stored_id = |error: IdError| Fault::Internal(format!("stored id: {error}"));
    let keys = record.keys.iter().filter(|key| key.revoked_ms.is_none());
    let object = SubscriptionObject {
        id: SubscriptionId::parse(record.id.as_str()).map_err(stored_id)?,
        api: ApiId::parse(record.api_id.as_str()).map_err(stored_id)?,
        plan: PlanId::parse(record.plan_id.as_str()).map_err(stored_id)?,
        application: ApplicationId::parse(record.application_id.as_str()).map_err(stored_id)?,
        client_id: Some(application.client_id.clone()).filter(|id| !id.is_empty()),
        client_certificate: fingerprint(&application.client_certificate),
        starting_ms: record.starting_ms,
        ending_ms: record.ending_ms,
        metadata: record.metadata.clone(),
        keys: keys
            .map(|key| KeyObject {
                id: key.id.clone(),
                hash: key.hash.clone(),
                expires_ms: key.expires_ms,
                scram: Some(key.scram.clone()).filter(|sealed| !sealed.is_empty()),
            })
            .collect(),
    };
    serde_json::to_vec(&object)
        .map(Bytes::from)
        .map_err(|error| Fault::Internal(format!("a subscription does not serialise: {error}")))
}

/// True if a plan of an [offer](lookup::offer) works with API keys.
pub(super) fn has_keys(offer: &mut Value, plan_id: &str) -> bool {
    find_plan(offer, plan_id).is_some_and(|plan| security_of(plan) == "api-key")
}

pub(super) fn check_period(record: &SubscriptionRecord) -> Result<(), Fault> {
    match (record.starting_ms, record.ending_ms) {
        (Some(starting_ms), Some(ending_ms)) if ending_ms <= starting_ms => {
            Err(Fault::field("ending_ms", "a time after starting_ms"))
        }
        _ => Ok(()),
    }
}

pub(super) fn status_name(status: SubscriptionStatus) -> &'static str {
    match status {
        SubscriptionStatus::Pending => "pending",
        SubscriptionStatus::Accepted => "accepted",
        SubscriptionStatus::Rejected => "rejected",
        SubscriptionStatus::Paused => "paused",
        SubscriptionStatus::Closed => "closed",
        SubscriptionStatus::Unspecified => "unknown",
    }
}

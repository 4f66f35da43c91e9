//! Decides about new subscriptions, one or many together.

use std::collections::{BTreeMap, btree_map::Entry};

use bytes::Bytes;
use serde_json::Value;
use tidegate_proto::admin::v1::CreateSubscriptionRequest;
use tidegate_state::{
    ApplicationRecord, Applications, KeyRecord, Resource, ResourceKind, StateReader,
    SubscriptionRecord, SubscriptionStatus, op::PutApplication, query,
};

use super::{
    decide::{check_period, put, security_of},
    keys,
    rotate::{holders, refuse_ended},
};
use crate::{
    Committed, Decision, Fault,
    apis::{PlanStage, find_plan, plan_id, text},
    lookup, mint, resource,
};

/// A subscription that a client asks for.
#[derive(Debug, Clone)]
pub(super) struct NewSubscription {
    api: String,
    plan: String,
    application: String,
    starting_ms: Option<u64>,
    ending_ms: Option<u64>,
    metadata: BTreeMap<String, String>,
    /// The key that the client chose, or a generated one; empty if none is to be made.
    pub key: String,
    is_custom_key: bool,
    /// Accepted at once, even if the plan has manual validation.
    is_accepted: bool,
    /// Scoped idempotency key, from which ids are derived.
    pub seed: String,
    /// Where it stands in the request, for errors; empty if the request is about nothing else.
    place: String,
}

impl NewSubscription {
    /// Takes everything but the metadata from `request`.
    pub(super) fn new(
        request: CreateSubscriptionRequest,
        metadata: BTreeMap<String, String>,
        key: String,
        seed: String,
        place: String,
    ) -> Self {
        Self {
            api: request.api,
            plan: request.plan,
            application: request.application,
            starting_ms: Some(request.starting_ms).filter(|ms| *ms != 0),
            ending_ms: Some(request.ending_ms).filter(|ms| *ms != 0),
            metadata,
            key,
            is_custom_key: !request.api_key.is_empty(),
            is_accepted: request.accept,
            seed,
            place,
        }
    }

    /// Id of the subscription.
    pub(super) fn id(&self) -> String {
        mint::resource_id("subscription", &self.seed)
    }

    /// The record to store, without a key.
    fn record(&self, api_id: &str, plan: &Value, application_id: &str) -> SubscriptionRecord {
        let is_manual = text(plan, "validation").is_some_and(|v| v.eq_ignore_ascii_case("manual"));
        let status = match is_manual && !self.is_accepted {
            true => SubscriptionStatus::Pending,
            false => SubscriptionStatus::Accepted,
        };
        SubscriptionRecord {
            id: self.id(),
            api_id: api_id.to_owned(),
            plan_id: plan_id(plan).unwrap_or_default().to_owned(),
            application_id: application_id.to_owned(),
            status: status.into(),
            starting_ms: self.starting_ms,
            ending_ms: self.ending_ms,
            keys: Vec::new(),
            metadata: self.metadata.clone(),
            object_hash: Bytes::new(),
        }
    }
}

/// Where subscriptions come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// They are new.
    New,
    /// They exist in another system. Deprecated plans accept them, and if the application is subscribed already, that
    /// subscription gets the key.
    Imported,
}

/// Ids of subscriptions that existed before, by position in the request.
pub(super) type Existing = BTreeMap<usize, String>;

/// Decides to create all of `wanted`, or none if one is refused. What an earlier attempt of the same call has created stays as
/// it is. The answer of the decision is for [`existing`].
pub(super) fn create(
    state: &dyn StateReader,
    environment: &str,
    wanted: &[NewSubscription],
    origin: Origin,
) -> Result<Decision, Fault> {
    let mut creation = Creation {
        state,
        environment,
        origin,
        apis: BTreeMap::new(),
        applications: BTreeMap::new(),
        holders: BTreeMap::new(),
        changed: BTreeMap::new(),
        existing: Existing::new(),
    };
    for (position, new) in wanted.iter().enumerate() {
        let added = creation.add(position, new);
        added.map_err(|fault| fault.at(&new.place))?;
    }
    creation.finish()
}

/// The subscriptions that existed before a committed [`create`].
pub(super) fn existing(committed: &Committed) -> Result<Existing, Fault> {
    if committed.answer.is_empty() {
        return Ok(Existing::new());
    }
    serde_json::from_slice(&committed.answer)
        .map_err(|error| Fault::Internal(format!("existing subscriptions do not parse: {error}")))
}

/// The state of one [`create`].
struct Creation<'a> {
    state: &'a dyn StateReader,
    environment: &'a str,
    origin: Origin,
    /// By the id or name in the request, so that each is read once.
    apis: BTreeMap<String, OfferingApi>,
    applications: BTreeMap<String, Resource<ApplicationRecord>>,
    /// Subscriptions with a key that a client chose, by its hash.
    holders: BTreeMap<String, Vec<SubscriptionRecord>>,
    /// Subscriptions to write, by ids of application and plan.
    changed: BTreeMap<String, BTreeMap<String, Changed>>,
    existing: Existing,
}

/// An API with its [offer](lookup::offer).
struct OfferingApi {
    id: String,
    revision: u64,
    offer: Value,
}

/// A subscription to write.
#[derive(Clone)]
pub(super) struct Changed {
    pub record: SubscriptionRecord,
    /// Revision that was read; 0 for a new subscription.
    revision: u64,
}

impl Creation<'_> {
    fn add(&mut self, position: usize, new: &NewSubscription) -> Result<(), Fault> {
        let (state, environment) = (self.state, self.environment);
        if query::subscription(state, environment, &new.id())?.is_some() {
            return Ok(());
        }
        let api = cached(&mut self.apis, &new.api, |name| {
            read_api(state, environment, name)
        })?;
        let application = cached(&mut self.applications, &new.application, |name| {
            resource::find(state, environment, Applications, name)
        })?;
        let application = &application.value;
        let plan = find_plan(&mut api.offer, &new.plan);
        let plan: &Value = plan.ok_or_else(|| Fault::not_found("plan", &new.plan))?;
        let record = new.record(&api.id, plan, &application.id);
        let plans = self.changed.entry(application.id.clone()).or_default();
        let open = match plans.get(&record.plan_id) {
            Some(changed) => Some(changed.clone()),
            None => open_subscription(
                state,
                environment,
                &api.id,
                &record.plan_id,
                &application.id,
            )?,
        };
        let (mut changed, gets_key) = match (open, self.origin) {
            (None, _) => {
                let gets_key = check_new(new, plan, &record, application, self.origin)?;
                let revision = 0;
                (Changed { record, revision }, gets_key)
            }
            (Some(open), Origin::New) => return Err(already_subscribed(&open)),
            (Some(open), Origin::Imported) => {
                self.existing.insert(position, open.record.id.clone());
                let is_pending = open.record.status() == SubscriptionStatus::Pending;
                if !new.is_custom_key || is_pending || security_of(plan) != "api-key" {
                    return Ok(());
                }
                (open, true)
            }
        };
        if gets_key {
            let key = new_key(state, environment, &api.offer, new, &changed.record)?;
            let Some(key) = key else {
                return Ok(());
            };
            if new.is_custom_key {
                let (holders, record) = (&mut self.holders, &changed.record);
                refuse_taken(state, environment, holders, record, &key.hash)?;
            }
            changed.record.keys.push(key);
        }
        plans.insert(changed.record.plan_id.clone(), changed);
        Ok(())
    }

    /// Writes the changed subscriptions, and makes the write depend on everything that was read for them.
    fn finish(mut self) -> Result<Decision, Fault> {
        let (environment, mut decision) = (self.environment, Decision::default());
        if !self.existing.is_empty() {
            let existing = serde_json::to_vec(&self.existing);
            let existing = existing.map_err(|error| Fault::Internal(error.to_string()))?;
            decision.answer = existing.into();
        }
        for api in self.apis.values() {
            decision.relies_on(ResourceKind::Api, environment, &api.id, api.revision);
        }
        // By id, because a request may name an application in several ways.
        let applications = self.applications.into_values();
        let applications = applications.map(|found| (found.value.id.clone(), found));
        for (id, found) in applications.collect::<BTreeMap<_, _>>() {
            let changed = self.changed.remove(&id).unwrap_or_default();
            if changed.is_empty() {
                continue;
            }
            decision.relies_on(ResourceKind::Application, environment, &id, found.revision);
            for Changed { record, revision } in changed.into_values() {
                decision.relies_on(
                    ResourceKind::Subscription,
                    environment,
                    &record.id,
                    revision,
                );
                put(&mut decision, environment, record, &found.value)?;
            }
            raise_revision(&mut decision, environment, found.value);
        }
        Ok(decision)
    }
}

/// Checks a subscription that does not exist yet; returns whether it gets a key now.
fn check_new(
    new: &NewSubscription,
    plan: &Value,
    record: &SubscriptionRecord,
    application: &ApplicationRecord,
    origin: Origin,
) -> Result<bool, Fault> {
    let security = subscribable(plan, application, origin)?;
    check_period(record)?;
    let is_accepted = record.status() == SubscriptionStatus::Accepted;
    let gets_key = security == "api-key" && is_accepted && !new.key.is_empty();
    if new.is_custom_key && !gets_key {
        let expected = "no key: the plan has no keys, or one is made when it is accepted";
        return Err(Fault::field("api_key", expected));
    }
    Ok(gets_key)
}

/// The key to add to `record`; `None` if it has that key already.
fn new_key(
    state: &dyn StateReader,
    environment: &str,
    offer: &Value,
    new: &NewSubscription,
    record: &SubscriptionRecord,
) -> Result<Option<KeyRecord>, Fault> {
    let pepper = lookup::environment(state, environment)?
        .value
        .api_key_pepper;
    let hash = keys::hash(&pepper, &new.key);
    if record.keys.iter().any(|known| known.hash == hash) {
        return Ok(None);
    }
    let key = keys::made(state, environment, offer, &new.key, &new.seed)?;
    refuse_ended(state, environment, &key)?;
    Ok(Some(key))
}

/// Refuses to add a key to a subscription if it belongs to others. The replicated rules do so too, but cannot say which of many
/// subscriptions is wrong.
fn refuse_taken(
    state: &dyn StateReader,
    environment: &str,
    known: &mut BTreeMap<String, Vec<SubscriptionRecord>>,
    record: &SubscriptionRecord,
    hash: &str,
) -> Result<(), Fault> {
    let holders = cached(known, hash, |hash| {
        let holders = holders(state, environment, hash)?.into_iter();
        Ok(holders.map(|holder| holder.value).collect())
    })?;
    if holders
        .iter()
        .any(|holder| record.shares_no_key_with(holder))
    {
        // The other subscription is not named, so that guessing keys reveals nothing.
        return Err(exists("KEY_TAKEN", "another subscription has the key"));
    }
    holders.push(record.clone());
    Ok(())
}

/// Reads a value once and keeps it in `cache`.
fn cached<'c, T>(
    cache: &'c mut BTreeMap<String, T>,
    name: &str,
    read: impl FnOnce(&str) -> Result<T, Fault>,
) -> Result<&'c mut T, Fault> {
    Ok(match cache.entry(name.to_owned()) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(vacant) => vacant.insert(read(name)?),
    })
}

fn read_api(state: &dyn StateReader, environment: &str, api: &str) -> Result<OfferingApi, Fault> {
    let api = lookup::api(state, environment, api)?;
    Ok(OfferingApi {
        offer: lookup::offer(&api.value)?,
        id: api.value.id,
        revision: api.revision,
    })
}

/// Writes an application unchanged to raise its revision. Every write that gives it an open subscription depends on that
/// revision, so of two concurrent ones for the same plan only one succeeds.
pub(super) fn raise_revision(
    decision: &mut Decision,
    environment: &str,
    record: ApplicationRecord,
) {
    let environment = environment.to_owned();
    let put = PutApplication {
        environment,
        record,
    };
    decision.ops.push(put.into());
}

/// Security of a plan that `application` may subscribe to (as in Gravitee APIM 4.6).
pub(super) fn subscribable(
    plan: &Value,
    application: &ApplicationRecord,
    origin: Origin,
) -> Result<String, Fault> {
    let name = text(plan, "name").unwrap_or_default();
    match (PlanStage::of(plan), origin) {
        (PlanStage::Published, _) | (PlanStage::Deprecated, Origin::Imported) => {}
        (stage, _) => {
            let message = format!("plan {name:?} is {}", stage.as_str());
            return Err(Fault::refused("PLAN_STATE", message));
        }
    }
    let security = security_of(plan);
    match security.as_str() {
        "" | "key-less" | "keyless" => Err(Fault::refused(
            "PLAN_NOT_SUBSCRIBABLE",
            format!("plan {name:?} needs no subscription"),
        )),
        "jwt" | "oauth2" if application.client_id.is_empty() => Err(Fault::refused(
            "CLIENT_ID_MISSING",
            format!("plan {name:?} needs an application with a client id"),
        )),
        "mtls" if application.client_certificate.is_empty() => Err(Fault::refused(
            "CLIENT_CERTIFICATE_MISSING",
            format!("plan {name:?} needs an application with a client certificate"),
        )),
        _ => Ok(security),
    }
}

/// Refuses a second open subscription of an application to a plan.
pub(super) fn refuse_second(
    state: &dyn StateReader,
    environment: &str,
    api_id: &str,
    plan_id: &str,
    application_id: &str,
) -> Result<(), Fault> {
    match open_subscription(state, environment, api_id, plan_id, application_id)? {
        None => Ok(()),
        Some(open) => Err(already_subscribed(&open)),
    }
}

/// The open subscription of an application to a plan.
pub(super) fn open_subscription(
    state: &dyn StateReader,
    environment: &str,
    api_id: &str,
    plan_id: &str,
    application_id: &str,
) -> Result<Option<Changed>, Fault> {
    let found = query::subscriptions_between(state, environment, api_id, application_id)?;
    let open = found
        .into_iter()
        .find(|found| found.value.plan_id == plan_id && found.value.status().is_open());
    Ok(open.map(|open| Changed {
        record: open.value,
        revision: open.revision,
    }))
}

fn already_subscribed(open: &Changed) -> Fault {
    let message = match open.revision {
        0 => "the application gets a subscription to this plan twice".to_owned(),
        _ => {
            let id = &open.record.id;
            format!("the application has the open subscription {id:?} to this plan")
        }
    };
    exists("SUBSCRIPTION_EXISTS", &message)
}

fn exists(key: &'static str, message: &str) -> Fault {
    Fault::Exists {
        key,
        message: message.to_owned(),
    }
}

//! Prepares the creation of one or more subscriptions.

use std::collections::{BTreeMap, btree_map::Entry};

use bytes::Bytes;
use tidegate_control_admin_core::{
    AdminError, Committed, DraftSummary, PlanSummary, PreparedWrite, api_key,
    definition::PlanStage, lookup, mint,
};
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::{CreateSubscriptionRequest, PageRevision};
use tidegate_state::{
    ApiId, ApplicationId, ApplicationRecord, EnvironmentId, KeyRecord, PlanId, Resource,
    ResourceKind, StateReader, SubscriptionId, SubscriptionRecord, SubscriptionStatus,
    WebhookRecord, op::PutApplication, query,
};

use super::{
    keys,
    lifecycle::{check_period, put},
    offer::Terms,
    rotate::{holders, reject_invalidated_key},
    webhook,
};

/// A requested subscription.
#[derive(Debug, Clone)]
pub(super) struct NewSubscription {
    pub api: String,
    pub plan: String,
    application: String,
    starting_ms: Option<u64>,
    ending_ms: Option<u64>,
    metadata: BTreeMap<String, String>,
    /// Custom or generated API key; empty if no key is to be created.
    pub key: String,
    is_custom_key: bool,
    /// Whether to accept it immediately, even if the plan has manual validation.
    pub is_accepted: bool,
    /// Whether the caller only asks for it, and has no right to create subscriptions of the API.
    pub is_request: bool,
    /// Scoped idempotency key, from which IDs are derived.
    pub seed: String,
    /// Its webhook, sealed, if the request has one.
    pub webhook: Option<Box<WebhookRecord>>,
    accepted_terms: Option<PageRevision>,
    /// Location in the request, for errors; empty if the request has only this subscription.
    location: String,
}

impl NewSubscription {
    /// Takes everything but the metadata from `request`.
    pub(super) fn new(
        request: CreateSubscriptionRequest,
        metadata: BTreeMap<String, String>,
        key: String,
        seed: String,
        location: String,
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
            is_request: false,
            seed,
            webhook: None,
            accepted_terms: request.accepted_terms,
            location,
        }
    }

    /// ID of the subscription.
    pub(super) fn id(&self) -> SubscriptionId {
        SubscriptionId::unchecked(mint::resource_id("subscription", &self.seed))
    }

    /// The record to store, without a key.
    fn record(
        &self,
        api_id: &ApiId,
        plan: &PlanSummary,
        application_id: &ApplicationId,
    ) -> SubscriptionRecord {
        let needs_approval = plan.is_manual || (self.is_request && !plan.is_automatic);
        let status = if needs_approval && !self.is_accepted {
            SubscriptionStatus::Pending
        } else {
            SubscriptionStatus::Accepted
        };
        SubscriptionRecord {
            id: self.id(),
            api_id: api_id.to_owned(),
            plan_id: plan.id.clone(),
            application_id: application_id.to_owned(),
            status: status.into(),
            starting_ms: self.starting_ms,
            ending_ms: self.ending_ms,
            keys: Vec::new(),
            metadata: self.metadata.clone(),
            object_hash: Bytes::new(),
            webhook: self.webhook.clone(),
            accepted_terms: None,
            original_created_ms: None,
        }
    }
}

/// Origin of the subscriptions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// Newly created.
    New,
    /// Imported from another system. Deprecated plans accept them, and if the application is
    /// already subscribed, that subscription gets the key.
    Imported,
}

/// IDs of subscriptions that existed before, by position in the request.
pub(super) type Existing = BTreeMap<usize, String>;

/// Prepares creating all of `requested`, or none if one is rejected. Subscriptions created by an
/// earlier attempt of the same call are left unchanged. Decode the response data with [`existing`].
pub(super) fn create(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    requested: &[NewSubscription],
    origin: Origin,
    plan_terms: &dyn Terms,
) -> Result<PreparedWrite, AdminError> {
    let mut creation = Creation {
        state,
        environment,
        origin,
        plan_terms,
        apis: BTreeMap::new(),
        applications: BTreeMap::new(),
        holders: BTreeMap::new(),
        changed: BTreeMap::new(),
        existing: Existing::new(),
        terms: PreparedWrite::default(),
    };
    for (position, new) in requested.iter().enumerate() {
        let added = creation.add(position, new);
        added.map_err(|error| error.at(&new.location))?;
    }
    creation.finish()
}

/// Returns the subscriptions that existed before a committed [`create`].
pub(super) fn existing(committed: &Committed) -> Result<Existing, AdminError> {
    if committed.response.is_empty() {
        return Ok(Existing::new());
    }
    serde_json::from_slice(&committed.response).map_err(|error| {
        AdminError::Internal(format!("existing subscriptions do not parse: {error}"))
    })
}

/// The state of one [`create`].
struct Creation<'a> {
    state: &'a dyn StateReader,
    environment: &'a EnvironmentId,
    origin: Origin,
    plan_terms: &'a dyn Terms,
    /// Keyed by the ID or name in the request, so that each is read once.
    apis: BTreeMap<String, ApiPlans>,
    applications: BTreeMap<String, Resource<ApplicationRecord>>,
    /// Subscriptions that have a custom key, by key hash.
    holders: BTreeMap<String, Vec<SubscriptionRecord>>,
    /// Subscriptions to write, by the ID of their application, and of their plan or, for a webhook, their own.
    changed: BTreeMap<ApplicationId, BTreeMap<String, Changed>>,
    existing: Existing,
    /// Stores the texts of the accepted terms and conditions.
    terms: PreparedWrite,
}

/// An API with its summary.
struct ApiPlans {
    id: ApiId,
    revision: u64,
    summary: DraftSummary,
}

/// A subscription to write.
#[derive(Clone)]
pub(super) struct Changed {
    pub record: SubscriptionRecord,
    /// Revision that was read; 0 for a new subscription.
    revision: u64,
}

impl Creation<'_> {
    fn add(&mut self, position: usize, new: &NewSubscription) -> Result<(), AdminError> {
        let (state, environment) = (self.state, self.environment);
        if query::subscription(state, environment, &new.id())?.is_some() {
            return Ok(());
        }
        let api = cached(&mut self.apis, &new.api, |name| {
            read_api(state, environment, name)
        })?;
        let application = cached(&mut self.applications, &new.application, |name| {
            lookup::application(state, environment, name)
        })?;
        let application = &application.value;
        let plan = api.summary.plan(&new.plan);
        let plan: &PlanSummary = plan.ok_or_else(|| AdminError::not_found("plan", &new.plan))?;
        let mut record = new.record(&api.id, plan, &application.id);
        if let Some(terms) = &new.accepted_terms {
            let write = &mut self.terms;
            record.accepted_terms =
                self.plan_terms
                    .accept(state, write, (environment, &api.id), plan, terms)?;
        }
        let plans = self.changed.entry(application.id.clone()).or_default();
        // An application may have several webhooks on one plan, such as one per channel.
        let is_repeatable = record.webhook.is_some() && self.origin == Origin::New;
        let slot = if is_repeatable {
            record.id.to_string()
        } else {
            record.plan_id.to_string()
        };
        let open = match plans.get(&slot) {
            _ if is_repeatable => None,
            Some(changed) => Some(changed.clone()),
            None => open_subscription(state, environment, &api.id, &plan.id, &application.id)?,
        };
        let (mut changed, gets_key) = match (open, self.origin) {
            (None, _) => {
                let gets_key = check_new(new, plan, &record, application, self.origin)?;
                webhook::check_plan(plan, &record)?;
                let revision = 0;
                (Changed { record, revision }, gets_key)
            }
            (Some(open), Origin::New) => return Err(already_subscribed(&open)),
            (Some(open), Origin::Imported) => {
                self.existing.insert(position, open.record.id.to_string());
                let is_pending = open.record.status() == SubscriptionStatus::Pending;
                if !new.is_custom_key || is_pending || !plan.has_keys() {
                    return Ok(());
                }
                (open, true)
            }
        };
        if gets_key {
            let key = new_key(state, environment, &api.summary, new, &changed.record)?;
            let Some(key) = key else {
                return Ok(());
            };
            if new.is_custom_key {
                let (holders, record) = (&mut self.holders, &changed.record);
                reject_taken_key(state, environment, holders, record, &key.hash)?;
            }
            changed.record.keys.push(key);
        }
        plans.insert(slot, changed);
        Ok(())
    }

    /// Writes the changed subscriptions, and makes the write depend on everything that was read for them.
    fn finish(mut self) -> Result<PreparedWrite, AdminError> {
        let (environment, mut write) = (self.environment, self.terms);
        if !self.existing.is_empty() {
            let existing = serde_json::to_vec(&self.existing);
            let existing = existing.map_err(|error| AdminError::Internal(error.to_string()))?;
            write.response = existing.into();
        }
        for api in self.apis.values() {
            write.require_revision(ResourceKind::Api, environment, &api.id, api.revision);
        }
        // By ID, because a request may name an application in several ways.
        let applications = self.applications.into_values();
        let applications = applications.map(|found| (found.value.id.clone(), found));
        for (id, found) in applications.collect::<BTreeMap<_, _>>() {
            let changed = self.changed.remove(&id).unwrap_or_default();
            if changed.is_empty() {
                continue;
            }
            write.require_revision(ResourceKind::Application, environment, &id, found.revision);
            for Changed { record, revision } in changed.into_values() {
                write.require_revision(
                    ResourceKind::Subscription,
                    environment,
                    &record.id,
                    revision,
                );
                put(&mut write, environment, record, &found.value)?;
            }
            let active = ApplicationRecord {
                is_archived: false,
                ..found.value
            };
            bump_revision(&mut write, environment, active);
        }
        Ok(write)
    }
}

/// Validates a new subscription and returns whether it gets a key now.
fn check_new(
    new: &NewSubscription,
    plan: &PlanSummary,
    record: &SubscriptionRecord,
    application: &ApplicationRecord,
    origin: Origin,
) -> Result<bool, AdminError> {
    let security = check_subscribable(plan, application, origin)?;
    check_period(record)?;
    let is_accepted = record.status() == SubscriptionStatus::Accepted;
    let gets_key = security == "api-key" && is_accepted && !new.key.is_empty();
    if new.is_custom_key && !gets_key {
        let expected = "no key: the plan has no keys, or one is made when it is accepted";
        return Err(AdminError::field("api_key", expected));
    }
    Ok(gets_key)
}

/// Returns the key to add to `record`; `None` if it already has that key.
fn new_key(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    summary: &DraftSummary,
    new: &NewSubscription,
    record: &SubscriptionRecord,
) -> Result<Option<KeyRecord>, AdminError> {
    let pepper = api_key::pepper(
        state,
        &lookup::environment(state, environment)?.value,
        &new.key,
    )?;
    let hash = api_key::hash(&pepper, &new.key);
    if record.keys.iter().any(|known| known.hash == hash) {
        return Ok(None);
    }
    let key = keys::new_record(state, environment, summary, &new.key, &new.seed)?;
    reject_invalidated_key(state, environment, &key)?;
    Ok(Some(key))
}

/// Rejects a key that belongs to other subscriptions. The state machine checks this too, but cannot
/// identify the offending subscription in a batch.
fn reject_taken_key(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    known: &mut BTreeMap<String, Vec<SubscriptionRecord>>,
    record: &SubscriptionRecord,
    hash: &str,
) -> Result<(), AdminError> {
    let holders = cached(known, hash, |hash| {
        let holders = holders(state, environment, hash)?.into_iter();
        Ok(holders.map(|holder| holder.value).collect())
    })?;
    if holders
        .iter()
        .any(|holder| record.forbids_shared_key(holder))
    {
        // The other subscription is not named, so that guessing keys reveals nothing.
        return Err(exists(
            ErrorCode::KeyTaken,
            "another subscription has the key",
        ));
    }
    holders.push(record.clone());
    Ok(())
}

/// Reads a value once and keeps it in `cache`.
fn cached<'c, T>(
    cache: &'c mut BTreeMap<String, T>,
    name: &str,
    read: impl FnOnce(&str) -> Result<T, AdminError>,
) -> Result<&'c mut T, AdminError> {
    Ok(match cache.entry(name.to_owned()) {
        Entry::Occupied(known) => known.into_mut(),
        Entry::Vacant(vacant) => vacant.insert(read(name)?),
    })
}

fn read_api(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
) -> Result<ApiPlans, AdminError> {
    let api = lookup::api(state, environment, api)?;
    Ok(ApiPlans {
        summary: DraftSummary::of(&api.value)?,
        id: api.value.id,
        revision: api.revision,
    })
}

/// Rewrites an application unchanged to bump its revision. Every write that opens a subscription
/// for it depends on that revision, so only one of two concurrent writes for the same plan
/// succeeds.
pub(super) fn bump_revision(
    write: &mut PreparedWrite,
    environment: &EnvironmentId,
    record: ApplicationRecord,
) {
    let environment = environment.to_owned();
    let put = PutApplication {
        environment,
        record,
    };
    write.ops.push(put.into());
}

/// Checks that `application` may subscribe to `plan` (as in Gravitee APIM 4.6) and returns the
/// plan's security type.
pub(super) fn check_subscribable(
    plan: &PlanSummary,
    application: &ApplicationRecord,
    origin: Origin,
) -> Result<String, AdminError> {
    let name = &plan.name;
    match (plan.stage, origin) {
        (PlanStage::Published, _) | (PlanStage::Deprecated, Origin::Imported) => {}
        (stage, _) => {
            let message = format!("plan {name:?} is {}", stage.as_str());
            return Err(AdminError::precondition(ErrorCode::PlanState, message));
        }
    }
    let security = plan.security.clone();
    match security.as_str() {
        _ if plan.is_push => Ok(String::new()),
        "" | "key-less" | "keyless" => Err(AdminError::precondition(
            ErrorCode::PlanNotSubscribable,
            format!("plan {name:?} needs no subscription"),
        )),
        "jwt" | "oauth2" if application.client_id.is_empty() => Err(AdminError::precondition(
            ErrorCode::ClientIdMissing,
            format!("plan {name:?} needs an application with a client id"),
        )),
        "mtls" if application.client_certificate.is_empty() => Err(AdminError::precondition(
            ErrorCode::ClientCertificateMissing,
            format!("plan {name:?} needs an application with a client certificate"),
        )),
        _ => Ok(security),
    }
}

/// Rejects a second open subscription of an application to a plan.
pub(super) fn reject_duplicate(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    plan_id: &PlanId,
    application_id: &ApplicationId,
) -> Result<(), AdminError> {
    match open_subscription(state, environment, api_id, plan_id, application_id)? {
        None => Ok(()),
        Some(open) => Err(already_subscribed(&open)),
    }
}

/// Finds the open subscription of an application to a plan.
pub(super) fn open_subscription(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
    plan_id: &PlanId,
    application_id: &ApplicationId,
) -> Result<Option<Changed>, AdminError> {
    let found = query::subscriptions_between(state, environment, api_id, application_id)?;
    let open = found
        .into_iter()
        .find(|found| found.value.plan_id == *plan_id && found.value.status().is_open());
    Ok(open.map(|open| Changed {
        record: open.value,
        revision: open.revision,
    }))
}

fn already_subscribed(open: &Changed) -> AdminError {
    let message = match open.revision {
        0 => "the request subscribes the application to this plan twice".to_owned(),
        _ => {
            let id = &open.record.id;
            format!("the application already has the open subscription {id:?} to this plan")
        }
    };
    exists(ErrorCode::SubscriptionExists, &message)
}

fn exists(code: ErrorCode, message: &str) -> AdminError {
    AdminError::Exists {
        code,
        message: message.to_owned(),
    }
}

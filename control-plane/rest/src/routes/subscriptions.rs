//! Subscriptions of applications to the plans of an API.

use std::collections::{BTreeMap, HashMap};

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::{
    self as proto, AcceptSubscriptionRequest, CreateSubscriptionRequest, GetSubscriptionRequest,
    SearchSubscriptionsRequest, SubscriptionActionRequest, SubscriptionMetadata,
    TransferSubscriptionRequest, UpdateSubscriptionRequest,
};
use tidegate_wire::problem::Problem;
use tonic::Code;

use super::{
    OfApi, Operations,
    keys::ApiKey,
    page_forms::TermsRevision,
    webhooks::{ConsumerConfiguration, Webhook},
};
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Created, Entity, Found},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    const ONE: &str = "/apis/{apiId}/subscriptions/{subscriptionId}";
    let mut operations = vec![
        Operation::new(
            "getApiSubscriptions",
            (Method::GET, "/apis/{apiId}/subscriptions"),
            "Lists the subscriptions to an API, newest first",
            list,
        )?,
        Operation::new(
            "createApiSubscription",
            (Method::POST, "/apis/{apiId}/subscriptions"),
            "Subscribes an application to a plan; the key is returned only once",
            create,
        )?,
        Operation::new(
            "getApiSubscription",
            (Method::GET, ONE),
            "Shows a subscription",
            get,
        )?,
        Operation::new(
            "updateApiSubscription",
            (Method::PUT, ONE),
            "Changes when a subscription is valid, its metadata and its webhook",
            update,
        )?,
    ];
    operations.extend(lifecycle_operations()?);
    Ok(operations)
}

/// Returns the lifecycle operations of a subscription.
fn lifecycle_operations() -> Operations {
    Ok(vec![
        Operation::new(
            "acceptApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_accept",
            ),
            "Accepts a pending subscription; the key is returned only once",
            accept,
        )?,
        Operation::new(
            "rejectApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_reject",
            ),
            "Rejects a pending subscription",
            reject,
        )?,
        Operation::new(
            "pauseApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_pause",
            ),
            "Pauses a subscription; its requests are rejected until it is resumed",
            pause,
        )?,
        Operation::new(
            "resumeApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_resume",
            ),
            "Resumes a paused subscription",
            resume,
        )?,
        Operation::new(
            "closeApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_close",
            ),
            "Closes a subscription permanently",
            close,
        )?,
        Operation::new(
            "transferApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_transfer",
            ),
            "Moves a subscription to another plan with the same security type, keeping its keys",
            transfer,
        )?,
    ])
}

/// The right of an application to use a plan.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Subscription {
    id: String,
    api: Named,
    plan: Named,
    application: Named,
    status: Status,
    metadata: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    starting_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    ending_at: Option<Timestamp>,
    created_at: Timestamp,
    updated_at: Timestamp,
    /// The key created by this request.
    #[serde(skip_serializing_if = "Option::is_none")]
    api_key: Option<ApiKey>,
    /// The terms and conditions that the subscriber has accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    general_conditions_content_revision: Option<TermsRevision>,
    #[serde(flatten)]
    webhook: Option<Webhook>,
}

impl Entity for Subscription {}

/// An API, plan or application that a subscription refers to.
#[derive(Debug, Serialize, JsonSchema)]
struct Named {
    id: String,
    /// Empty if it has been deleted.
    name: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
pub(super) enum Status {
    Pending,
    Accepted,
    Rejected,
    Paused,
    Closed,
}

impl From<proto::SubscriptionStatus> for Status {
    fn from(status: proto::SubscriptionStatus) -> Self {
        match status {
            proto::SubscriptionStatus::Unspecified | proto::SubscriptionStatus::Pending => {
                Self::Pending
            }
            proto::SubscriptionStatus::Accepted => Self::Accepted,
            proto::SubscriptionStatus::Rejected => Self::Rejected,
            proto::SubscriptionStatus::Paused => Self::Paused,
            proto::SubscriptionStatus::Closed => Self::Closed,
        }
    }
}

impl From<Status> for proto::SubscriptionStatus {
    fn from(status: Status) -> Self {
        match status {
            Status::Pending => Self::Pending,
            Status::Accepted => Self::Accepted,
            Status::Rejected => Self::Rejected,
            Status::Paused => Self::Paused,
            Status::Closed => Self::Closed,
        }
    }
}

impl From<proto::Subscription> for Subscription {
    fn from(found: proto::Subscription) -> Self {
        let status = found.status().into();
        let named = |id, name| Named { id, name };
        Self {
            id: found.id,
            api: named(found.api_id, found.api_name),
            plan: named(found.plan_id, found.plan_name),
            application: named(found.application_id, found.application_name),
            status,
            metadata: found.metadata.into_iter().collect(),
            starting_at: Timestamp::unless_zero(found.starting_ms),
            ending_at: Timestamp::unless_zero(found.ending_ms),
            created_at: Timestamp(found.created_ms),
            updated_at: Timestamp(found.updated_ms),
            api_key: None,
            general_conditions_content_revision: found.accepted_terms.map(Into::into),
            webhook: found.webhook.map(Webhook::from),
        }
    }
}

impl From<proto::CreateSubscriptionResponse> for Subscription {
    fn from(created: proto::CreateSubscriptionResponse) -> Self {
        let subscription = created.subscription.unwrap_or_default();
        let key = created
            .key
            .map(|key| ApiKey::with_secret(key, &subscription, created.api_key));
        let mut subscription = Self {
            api_key: key,
            ..subscription.into()
        };
        if let Some(webhook) = &mut subscription.webhook {
            webhook.signing_secret =
                Some(created.signing_secret).filter(|secret| !secret.is_empty());
        }
        subscription
    }
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Filter {
    #[serde(flatten)]
    paging: Paging,
    #[serde(default)]
    application_ids: Vec<String>,
    #[serde(default)]
    plan_ids: Vec<String>,
    #[serde(default)]
    statuses: Vec<Status>,
    /// ID of an API key, or the key itself.
    #[serde(default)]
    api_key: String,
}

impl RequestPart for Filter {}

/// Path parameters of a subscription.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct OfSubscription {
    /// ID or name of the API.
    pub api_id: String,
    pub subscription_id: String,
}

impl RequestPart for OfSubscription {}

async fn list(
    caller: Caller,
    input: Input<OfApi, Filter>,
) -> Result<Found<Page<Subscription>>, Problem> {
    let filter = input.query;
    let statuses = filter.statuses.into_iter();
    let request = SearchSubscriptionsRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        plans: filter.plan_ids,
        applications: filter.application_ids,
        statuses: statuses
            .map(|status| proto::SubscriptionStatus::from(status).into())
            .collect(),
        key: filter.api_key,
        skip: filter.paging.skip(),
        page_size: filter.paging.size(),
    };
    let found = caller
        .subscriptions()
        .search_subscriptions(request)
        .await?
        .into_inner();
    let subscriptions = found
        .subscriptions
        .into_iter()
        .map(Subscription::from)
        .collect();
    Ok(Found(Page::new(
        &caller,
        filter.paging,
        subscriptions,
        found.total_size,
    )))
}

/// Reads a subscription and checks that it belongs to the API in the path.
pub(super) async fn find(
    caller: &Caller,
    path: &OfSubscription,
) -> Result<proto::Subscription, Problem> {
    let request = GetSubscriptionRequest {
        environment: caller.environment.clone(),
        id: path.subscription_id.clone(),
    };
    let found = caller
        .subscriptions()
        .get_subscription(request)
        .await?
        .into_inner();
    if found.api_id == path.api_id || found.api_name == path.api_id {
        return Ok(found);
    }
    let message = format!("API {:?} has no such subscription", path.api_id);
    Err(Problem::new(
        ErrorKind::NotFound,
        ErrorCode::NotFound,
        message,
    ))
}

async fn get(caller: Caller, input: Input<OfSubscription>) -> Result<Found<Subscription>, Problem> {
    Ok(Found(find(&caller, &input.path).await?.into()))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct NewSubscription {
    /// ID or name.
    #[schemars(length(min = 1))]
    application_id: String,
    /// ID or name.
    #[schemars(length(min = 1))]
    plan_id: String,
    /// Custom key to use instead of a random one.
    #[serde(default)]
    #[schemars(length(min = 8, max = 64))]
    custom_api_key: Option<String>,
    #[serde(default)]
    metadata: HashMap<String, String>,
    /// Required for a push plan.
    #[serde(default)]
    consumer_configuration: Option<ConsumerConfiguration>,
    /// Accepts the terms and conditions of the plan. Required of a consumer if it has any.
    #[serde(default)]
    general_conditions_content_revision: Option<TermsRevision>,
}

impl RequestPart for NewSubscription {}

async fn create(
    caller: Caller,
    input: Input<OfApi, Nothing, NewSubscription>,
) -> Result<Created<Subscription>, Problem> {
    let mut request = CreateSubscriptionRequest {
        environment: caller.environment.clone(),
        api: input.path.api_id,
        plan: input.body.plan_id,
        application: input.body.application_id,
        api_key: input.body.custom_api_key.unwrap_or_default(),
        metadata: input.body.metadata,
        consumer_configuration: ConsumerConfiguration::to_field(input.body.consumer_configuration),
        // As in Gravitee: a subscription that the API's own team creates needs no approval.
        accept: true,
        accepted_terms: input
            .body
            .general_conditions_content_revision
            .map(Into::into),
        idempotency_key: caller.idempotency_key.clone(),
        ..CreateSubscriptionRequest::default()
    };
    let mut subscriptions = caller.subscriptions();
    let created = match subscriptions.create_subscription(request.clone()).await {
        // A member of the application may subscribe it, but not accept the subscription.
        Err(status) if status.code() == Code::PermissionDenied => {
            request.accept = false;
            subscriptions.create_subscription(request).await
        }
        result => result,
    }?;
    Ok(Created(created.into_inner().into()))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct SubscriptionUpdate {
    /// If absent, the subscription starts immediately.
    #[serde(default)]
    starting_at: Option<Timestamp>,
    /// If absent, the subscription never expires.
    #[serde(default)]
    ending_at: Option<Timestamp>,
    /// Replaces the existing metadata.
    #[serde(default)]
    metadata: Option<HashMap<String, String>>,
    /// Replaces the configuration of a webhook; a change also clears its failure.
    #[serde(default)]
    consumer_configuration: Option<ConsumerConfiguration>,
}

impl RequestPart for SubscriptionUpdate {}

async fn update(
    caller: Caller,
    input: Input<OfSubscription, Nothing, SubscriptionUpdate>,
) -> Result<Found<Subscription>, Problem> {
    let found = find(&caller, &input.path).await?;
    let ms = |timestamp: Option<Timestamp>| Some(timestamp.map_or(0, |timestamp| timestamp.0));
    let request = UpdateSubscriptionRequest {
        environment: caller.environment.clone(),
        id: found.id,
        starting_ms: ms(input.body.starting_at),
        ending_ms: ms(input.body.ending_at),
        metadata: input
            .body
            .metadata
            .map(|entries| SubscriptionMetadata { entries }),
        consumer_configuration: ConsumerConfiguration::to_field(input.body.consumer_configuration),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let updated = caller.subscriptions().update_subscription(request).await?;
    Ok(Found(updated.into_inner().into()))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct SubscriptionAcceptance {
    #[serde(default)]
    starting_at: Option<Timestamp>,
    #[serde(default)]
    ending_at: Option<Timestamp>,
    /// Custom key to use instead of a random one.
    #[serde(default)]
    #[schemars(length(min = 8, max = 64))]
    custom_api_key: Option<String>,
}

impl RequestPart for SubscriptionAcceptance {
    const PRESENCE: Presence = Presence::Optional;
}

async fn accept(
    caller: Caller,
    input: Input<OfSubscription, Nothing, SubscriptionAcceptance>,
) -> Result<Found<Subscription>, Problem> {
    let found = find(&caller, &input.path).await?;
    let request = AcceptSubscriptionRequest {
        environment: caller.environment.clone(),
        id: found.id,
        idempotency_key: caller.idempotency_key.clone(),
        api_key: input.body.custom_api_key.unwrap_or_default(),
        starting_ms: input.body.starting_at.map(|timestamp| timestamp.0),
        ending_ms: input.body.ending_at.map(|timestamp| timestamp.0),
    };
    let accepted = caller.subscriptions().accept_subscription(request).await?;
    Ok(Found(accepted.into_inner().into()))
}

#[derive(Debug, Deserialize, JsonSchema)]
struct SubscriptionTransfer {
    /// ID or name.
    #[serde(rename = "planId")]
    #[schemars(length(min = 1))]
    plan_id: String,
}

impl RequestPart for SubscriptionTransfer {}

async fn transfer(
    caller: Caller,
    input: Input<OfSubscription, Nothing, SubscriptionTransfer>,
) -> Result<Found<Subscription>, Problem> {
    let found = find(&caller, &input.path).await?;
    let request = TransferSubscriptionRequest {
        environment: caller.environment.clone(),
        id: found.id,
        plan: input.body.plan_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    let moved = caller
        .subscriptions()
        .transfer_subscription(request)
        .await?;
    Ok(Found(moved.into_inner().into()))
}

/// Builds the lifecycle request for the subscription in `path`.
pub(super) async fn action_request(
    caller: &Caller,
    path: &OfSubscription,
) -> Result<SubscriptionActionRequest, Problem> {
    Ok(SubscriptionActionRequest {
        environment: caller.environment.clone(),
        id: find(caller, path).await?.id,
        idempotency_key: caller.idempotency_key.clone(),
    })
}

async fn reject(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let rejected = caller.subscriptions().reject_subscription(request).await?;
    Ok(Found(rejected.into_inner().into()))
}

async fn pause(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let paused = caller.subscriptions().pause_subscription(request).await?;
    Ok(Found(paused.into_inner().into()))
}

async fn resume(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let resumed = caller.subscriptions().resume_subscription(request).await?;
    Ok(Found(resumed.into_inner().into()))
}

async fn close(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let closed = caller.subscriptions().close_subscription(request).await?;
    Ok(Found(closed.into_inner().into()))
}

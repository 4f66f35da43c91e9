//! The webhook of a subscription to a push plan.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tidegate_proto::admin::v1 as proto;
use tidegate_wire::problem::Problem;

use super::{
    Operations,
    subscriptions::{OfSubscription, Subscription, action_request},
};
use crate::{
    caller::Caller,
    input::{Input, RequestPart},
    operation::Operation,
    response::Found,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "resumeFailedApiSubscription",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_resumeFailure",
            ),
            "Restarts a failed webhook at its first unacknowledged message",
            resume_failure,
        )?,
        Operation::new(
            "skipApiSubscriptionMessage",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_skipMessage",
            ),
            "Restarts a failed webhook, and drops the message that it has failed at",
            skip_message,
        )?,
        Operation::new(
            "changeApiSubscriptionConsumerStatus",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/_changeConsumerStatus",
            ),
            "Stops or starts a webhook",
            change_status,
        )?,
    ])
}

/// The webhook of a subscription to a push plan: `entrypointId`, `channel` and `entrypointConfiguration`. Responses
/// have a mask in place of each credential.
#[derive(Debug, Default, Deserialize, Serialize, JsonSchema)]
pub(crate) struct ConsumerConfiguration(Map<String, Value>);

impl ConsumerConfiguration {
    /// Returns the field of a gRPC request, which is empty without a configuration. Clients send a blank one for other
    /// plans.
    pub(crate) fn to_field(configuration: Option<Self>) -> String {
        let is_set =
            |Self(fields): &Self| fields.values().any(|value| !value.is_null() && value != "");
        configuration
            .filter(is_set)
            .map(|Self(fields)| Value::Object(fields).to_string())
            .unwrap_or_default()
    }
}

/// The fields that only a subscription to a push plan has.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Webhook {
    pub consumer_configuration: ConsumerConfiguration,
    pub consumer_status: ConsumerStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_cause: Option<String>,
    /// The position of the message that has caused the failure, if one has.
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_position: Option<String>,
    /// Signs the requests to the callback; only in the response that creates the subscription.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signing_secret: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
pub(crate) enum ConsumerStatus {
    Started,
    Failure,
    Stopped,
}

#[derive(Debug, Deserialize, JsonSchema)]
pub(crate) struct StatusChange {
    /// The new status of the webhook.
    pub status: WantedStatus,
}

impl RequestPart for StatusChange {}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
pub(crate) enum WantedStatus {
    Started,
    Stopped,
}

impl From<proto::Webhook> for Webhook {
    fn from(webhook: proto::Webhook) -> Self {
        let consumer_status = match webhook.consumer_status() {
            proto::ConsumerStatus::Failure => ConsumerStatus::Failure,
            proto::ConsumerStatus::Stopped => ConsumerStatus::Stopped,
            proto::ConsumerStatus::Started | proto::ConsumerStatus::Unspecified => {
                ConsumerStatus::Started
            }
        };
        let unless_empty = |text: String| Some(text).filter(|text| !text.is_empty());
        Self {
            consumer_configuration: serde_json::from_str(&webhook.consumer_configuration)
                .unwrap_or_default(),
            consumer_status,
            failure_cause: unless_empty(webhook.failure_cause),
            failure_position: unless_empty(webhook.failure_position),
            signing_secret: None,
        }
    }
}

async fn resume_failure(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let restarted = caller.webhooks().restart_webhook(request).await?;
    Ok(Found(restarted.into_inner().into()))
}

async fn skip_message(
    caller: Caller,
    input: Input<OfSubscription>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    Ok(Found(
        caller
            .webhooks()
            .skip_webhook_message(request)
            .await?
            .into_inner()
            .into(),
    ))
}

async fn change_status(
    caller: Caller,
    input: Input<OfSubscription, StatusChange>,
) -> Result<Found<Subscription>, Problem> {
    let request = action_request(&caller, &input.path).await?;
    let changed = match input.query.status {
        WantedStatus::Started => caller.webhooks().start_webhook(request).await?,
        WantedStatus::Stopped => caller.webhooks().stop_webhook(request).await?,
    };
    Ok(Found(changed.into_inner().into()))
}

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
use crate::{caller::Caller, input::Input, operation::Operation, response::Found};

pub(super) fn operations() -> Operations {
    Ok(vec![Operation::new(
        "resumeFailedApiSubscription",
        (
            Method::POST,
            "/apis/{apiId}/subscriptions/{subscriptionId}/_resumeFailure",
        ),
        "Restarts a failed webhook at its first unacknowledged message",
        resume_failure,
    )?])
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
    consumer_configuration: ConsumerConfiguration,
    consumer_status: ConsumerStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    failure_cause: Option<String>,
    /// Signs the requests to the callback; only in the response that creates the subscription.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub signing_secret: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
#[schemars(inline)]
enum ConsumerStatus {
    Started,
    Failure,
}

impl From<proto::Webhook> for Webhook {
    fn from(webhook: proto::Webhook) -> Self {
        let has_failed = webhook.consumer_status() == proto::ConsumerStatus::Failure;
        Self {
            consumer_configuration: serde_json::from_str(&webhook.consumer_configuration)
                .unwrap_or_default(),
            consumer_status: if has_failed {
                ConsumerStatus::Failure
            } else {
                ConsumerStatus::Started
            },
            failure_cause: has_failed.then_some(webhook.failure_cause),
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

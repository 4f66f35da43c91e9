//! Subscriptions as JSON values.

use serde_json::{Value, json};
use tidegate_proto::admin::v1 as pb;

use super::resources::{sorted, strip_enum_prefix};
use crate::{
    output::{Column, column, wide},
    timestamp,
};

pub(crate) const SUBSCRIPTION_COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("STATUS", "status"),
    column("API", "apiName"),
    column("PLAN", "planName"),
    column("APPLICATION", "applicationName"),
    column("WEBHOOK", "consumerStatus"),
    wide("STARTS", "startingAt"),
    wide("ENDS", "endingAt"),
];

/// Columns of [`created_subscription`].
pub(crate) const CREATED_SUBSCRIPTION_COLUMNS: &[Column] = &[
    column("APPLICATION", "applicationName"),
    column("API", "apiName"),
    column("PLAN", "planName"),
    column("STATUS", "status"),
    column("API KEY", "apiKey"),
    wide("ID", "id"),
];

pub(crate) fn subscription(subscription: &pb::Subscription) -> Value {
    let mut value = json!({
        "id": subscription.id,
        "status": strip_enum_prefix(subscription.status().as_str_name(), "SUBSCRIPTION_STATUS_"),
        "api": subscription.api_id,
        "plan": subscription.plan_id,
        "application": subscription.application_id,
        "apiName": subscription.api_name,
        "planName": subscription.plan_name,
        "applicationName": subscription.application_name,
        "startingAt": timestamp::to_text(subscription.starting_ms),
        "endingAt": timestamp::to_text(subscription.ending_ms),
        "metadata": sorted(&subscription.metadata, |value| json!(value)),
        "etag": subscription.etag,
        "createdAt": timestamp::to_text(subscription.created_ms),
        "updatedAt": timestamp::to_text(subscription.updated_ms),
    });
    if let Some(terms) = &subscription.accepted_terms {
        value["acceptedTerms"] = json!({"pageId": terms.page_id, "revision": terms.revision});
    }
    if let Some(webhook) = &subscription.webhook {
        let unless_empty = |text: &String| json!(Some(text).filter(|text| !text.is_empty()));
        value["consumerStatus"] = json!(strip_enum_prefix(
            webhook.consumer_status().as_str_name(),
            "CONSUMER_STATUS_"
        ));
        value["failureCause"] = unless_empty(&webhook.failure_cause);
        value["failurePosition"] = unless_empty(&webhook.failure_position);
        value["edge"] = unless_empty(&webhook.edge_id);
        value["leaseEpoch"] = json!(webhook.lease_epoch);
        value["consumerConfiguration"] =
            serde_json::from_str(&webhook.consumer_configuration).unwrap_or_default();
    }
    value
}

/// A subscription with its newly created key, if any.
pub(crate) fn created_subscription(created: &pb::CreateSubscriptionResponse) -> Value {
    let mut value = created
        .subscription
        .as_ref()
        .map_or_else(|| json!({}), subscription);
    if !created.api_key.is_empty() {
        value["apiKey"] = json!(created.api_key);
    }
    if !created.signing_secret.is_empty() {
        value["signingSecret"] = json!(created.signing_secret);
    }
    if let Some(key) = &created.key {
        value["keyId"] = json!(key.id);
    }
    value
}

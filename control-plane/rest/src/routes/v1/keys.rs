//! The API keys of an application's subscription.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::admin::v1::{self as proto, KeyActionRequest, RenewKeyRequest};
use tidegate_wire::problem::Problem;

use super::subscriptions::OfSubscription;
use crate::{
    caller::Caller,
    input::{Input, RequestPart},
    operation::{Operation, Operations},
    response::{Created, Entity, Found, NoContent},
    routes::keys::{keys, require_key},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    const ALL: &str = "/applications/{applicationId}/subscriptions/{subscriptionId}/apikeys";
    const RENEW: &str =
        "/applications/{applicationId}/subscriptions/{subscriptionId}/apikeys/_renew";
    const ONE: &str =
        "/applications/{applicationId}/subscriptions/{subscriptionId}/apikeys/{apiKeyId}";
    Ok(vec![
        Operation::new(
            "getApiKeysForApplicationSubscription",
            (Method::GET, ALL),
            "Lists the API keys of a subscription, newest first, without the keys themselves",
            list,
        )?,
        Operation::new(
            "renewApiKeyForApplicationSubscription",
            (Method::POST, RENEW),
            "Creates a new key; the old ones stay valid for two hours",
            renew,
        )?,
        Operation::new(
            "revokeApiKeyForApplicationSubscription",
            (Method::DELETE, ONE),
            "Revokes a key permanently",
            revoke,
        )?,
    ])
}

/// An API key.
#[serde_with::skip_serializing_none]
#[derive(Debug, Serialize, JsonSchema)]
struct ApiKey {
    id: String,
    /// The key itself. Returned only by the request that created it.
    key: Option<String>,
    /// Its last four characters.
    hint: String,
    revoked: bool,
    expired: bool,
    /// Whether the subscription is paused.
    paused: bool,
    created_at: u64,
    expire_at: Option<u64>,
    revoked_at: Option<u64>,
}

impl Entity for ApiKey {}
impl Entity for Vec<ApiKey> {}

impl ApiKey {
    fn of(key: proto::ApiKey, subscription: &proto::Subscription) -> Self {
        Self {
            id: key.id,
            key: None,
            hint: key.hint,
            revoked: key.revoked_ms != 0,
            expired: Timestamp::unless_zero(key.expires_ms).is_some_and(Timestamp::has_passed),
            paused: subscription.status() == proto::SubscriptionStatus::Paused,
            created_at: key.created_ms,
            expire_at: Some(key.expires_ms).filter(|ms| *ms != 0),
            revoked_at: Some(key.revoked_ms).filter(|ms| *ms != 0),
        }
    }
}

async fn list(caller: Caller, input: Input<OfSubscription>) -> Result<Found<Vec<ApiKey>>, Problem> {
    let subscription = input.path.find(&caller).await?;
    let found = keys(&caller, &subscription).await?.into_iter().rev();
    Ok(Found(
        found.map(|key| ApiKey::of(key, &subscription)).collect(),
    ))
}

async fn renew(caller: Caller, input: Input<OfSubscription>) -> Result<Created<ApiKey>, Problem> {
    let subscription = input.path.find(&caller).await?;
    let request = RenewKeyRequest {
        environment: caller.environment.clone(),
        subscription: subscription.id.clone(),
        api_key: String::new(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let created = caller
        .subscriptions()
        .renew_key(request)
        .await?
        .into_inner();
    Ok(Created(ApiKey {
        key: Some(created.api_key),
        ..ApiKey::of(created.key.unwrap_or_default(), &subscription)
    }))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfKey {
    #[serde(flatten)]
    subscription: OfSubscription,
    api_key_id: String,
}

impl RequestPart for OfKey {}

async fn revoke(caller: Caller, input: Input<OfKey>) -> Result<NoContent, Problem> {
    let subscription = input.path.subscription.find(&caller).await?;
    require_key(&caller, &subscription, &input.path.api_key_id).await?;
    let request = KeyActionRequest {
        environment: caller.environment.clone(),
        key: input.path.api_key_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.subscriptions().revoke_key(request).await?;
    Ok(NoContent)
}

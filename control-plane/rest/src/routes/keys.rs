//! API keys of a subscription. A key is returned once, on creation, and is never stored.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::{
    self as proto, ExpireKeyRequest, KeyActionRequest, ListKeysRequest, RenewKeyRequest,
};
use tidegate_wire::problem::Problem;

use super::{
    Operations,
    subscriptions::{self, OfSubscription},
};
use crate::{
    caller::Caller,
    input::{Input, Nothing, Presence, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Entity, Found},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    Ok(vec![
        Operation::new(
            "getApiSubscriptionApiKeys",
            (
                Method::GET,
                "/apis/{apiId}/subscriptions/{subscriptionId}/api-keys",
            ),
            "Lists the API keys of a subscription, without the keys themselves",
            list,
        )?,
        Operation::new(
            "renewApiSubscriptionApiKeys",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/api-keys/_renew",
            ),
            "Creates a new key; the old ones stay valid for two hours",
            renew,
        )?,
        Operation::new(
            "updateApiSubscriptionApiKey",
            (
                Method::PUT,
                "/apis/{apiId}/subscriptions/{subscriptionId}/api-keys/{apiKeyId}",
            ),
            "Sets when a key expires",
            expire,
        )?,
        Operation::new(
            "revokeApiSubscriptionApiKey",
            (
                Method::POST,
                "/apis/{apiId}/subscriptions/{subscriptionId}/api-keys/{apiKeyId}/_revoke",
            ),
            "Revokes a key permanently",
            revoke,
        )?,
    ])
}

/// An API key.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct ApiKey {
    id: String,
    /// The key itself. Returned only by the request that created it.
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    /// Its last four characters.
    hint: String,
    revoked: bool,
    /// Whether `expireAt` has passed.
    expired: bool,
    /// Whether the subscription is paused.
    paused: bool,
    created_at: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    expire_at: Option<Timestamp>,
    #[serde(skip_serializing_if = "Option::is_none")]
    revoked_at: Option<Timestamp>,
}

impl Entity for ApiKey {}

impl ApiKey {
    fn of(key: proto::ApiKey, subscription: &proto::Subscription) -> Self {
        let expire_at = Timestamp::unless_zero(key.expires_ms);
        Self {
            id: key.id,
            key: None,
            hint: key.hint,
            revoked: key.revoked_ms != 0,
            expired: expire_at.is_some_and(Timestamp::has_passed),
            paused: subscription.status() == proto::SubscriptionStatus::Paused,
            created_at: Timestamp(key.created_ms),
            expire_at,
            revoked_at: Timestamp::unless_zero(key.revoked_ms),
        }
    }

    pub(super) fn with_secret(
        key: proto::ApiKey,
        subscription: &proto::Subscription,
        secret: String,
    ) -> Self {
        Self {
            key: Some(secret),
            ..Self::of(key, subscription)
        }
    }
}

pub(super) async fn keys(
    caller: &Caller,
    subscription: &proto::Subscription,
) -> Result<Vec<proto::ApiKey>, Problem> {
    let request = ListKeysRequest {
        environment: caller.environment.clone(),
        subscription: subscription.id.clone(),
    };
    let found = caller.subscriptions().list_keys(request).await?;
    Ok(found.into_inner().keys)
}

async fn list(
    caller: Caller,
    input: Input<OfSubscription, Paging>,
) -> Result<Found<Page<ApiKey>>, Problem> {
    let subscription = subscriptions::find(&caller, &input.path).await?;
    let (keys, total) = input.query.of(keys(&caller, &subscription).await?);
    let keys = keys
        .into_iter()
        .map(|key| ApiKey::of(key, &subscription))
        .collect();
    Ok(Found(Page::new(&caller, input.query, keys, total)))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct KeyRenewal {
    /// Custom key to use instead of a random one.
    #[serde(default)]
    #[schemars(length(min = 8, max = 64))]
    custom_api_key: Option<String>,
}

impl RequestPart for KeyRenewal {
    const PRESENCE: Presence = Presence::Optional;
}

async fn renew(
    caller: Caller,
    input: Input<OfSubscription, Nothing, KeyRenewal>,
) -> Result<Found<ApiKey>, Problem> {
    let subscription = subscriptions::find(&caller, &input.path).await?;
    let request = RenewKeyRequest {
        environment: caller.environment.clone(),
        subscription: subscription.id.clone(),
        api_key: input.body.custom_api_key.unwrap_or_default(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let created = caller
        .subscriptions()
        .renew_key(request)
        .await?
        .into_inner();
    let key = created.key.unwrap_or_default();
    Ok(Found(ApiKey::with_secret(
        key,
        &subscription,
        created.api_key,
    )))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct OfKey {
    #[serde(flatten)]
    subscription: OfSubscription,
    api_key_id: String,
}

impl RequestPart for OfKey {}

/// Returns the subscription of the path, if it has the key.
async fn owner(caller: &Caller, path: &OfKey) -> Result<proto::Subscription, Problem> {
    let subscription = subscriptions::find(caller, &path.subscription).await?;
    require_key(caller, &subscription, &path.api_key_id).await?;
    Ok(subscription)
}

/// Fails unless the subscription has a key with this ID.
pub(super) async fn require_key(
    caller: &Caller,
    subscription: &proto::Subscription,
    id: &str,
) -> Result<(), Problem> {
    let keys = keys(caller, subscription).await?;
    if keys.iter().any(|key| key.id == id) {
        return Ok(());
    }
    // Never echo the ID: the client may have sent the key itself by mistake.
    let message = "the subscription has no such API key";
    Err(Problem::new(
        ErrorKind::NotFound,
        ErrorCode::NotFound,
        message,
    ))
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct KeyExpiry {
    expire_at: Timestamp,
}

impl RequestPart for KeyExpiry {}

async fn expire(
    caller: Caller,
    input: Input<OfKey, Nothing, KeyExpiry>,
) -> Result<Found<ApiKey>, Problem> {
    let subscription = owner(&caller, &input.path).await?;
    let request = ExpireKeyRequest {
        environment: caller.environment.clone(),
        key: input.path.api_key_id,
        expires_ms: input.body.expire_at.0,
        idempotency_key: caller.idempotency_key.clone(),
    };
    let updated = caller.subscriptions().expire_key(request).await?;
    Ok(Found(ApiKey::of(updated.into_inner(), &subscription)))
}

async fn revoke(caller: Caller, input: Input<OfKey>) -> Result<Found<ApiKey>, Problem> {
    let subscription = owner(&caller, &input.path).await?;
    let request = KeyActionRequest {
        environment: caller.environment.clone(),
        key: input.path.api_key_id,
        idempotency_key: caller.idempotency_key.clone(),
    };
    let updated = caller.subscriptions().revoke_key(request).await?;
    Ok(Found(ApiKey::of(updated.into_inner(), &subscription)))
}

//! The API keys of the calling user's subscriptions.

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_model::{ErrorCode, ErrorKind};
use tidegate_proto::admin::v1::{ApiKey, KeyActionRequest, ListKeysRequest, RenewKeyRequest};
use tidegate_wire::problem::Problem;

use super::{list::Operations, subscriptions::OfSubscription};
use crate::{
    caller::Caller,
    input::{Input, RequestPart},
    operation::Operation,
    response::{Created, Entity, NoContent},
    timestamp::Timestamp,
};

pub(super) fn operations() -> Operations {
    let renewal = (Method::POST, "/subscriptions/{id}/keys/_renew");
    let revocation = (Method::POST, "/subscriptions/{id}/keys/{key}/_revoke");
    Ok(vec![
        Operation::new("renewKey", renewal, "Adds a key", renew)?,
        Operation::new("revokeKey", revocation, "Revokes a key", revoke)?,
    ])
}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Key {
    id: String,
    /// Only in the response that creates it.
    #[serde(skip_serializing_if = "String::is_empty")]
    key: String,
    created_at: Timestamp,
    revoked_at: Option<Timestamp>,
    expire_at: Option<Timestamp>,
}

impl Entity for Key {}

impl Key {
    pub(super) fn new(found: ApiKey, key: String) -> Self {
        Self {
            id: found.id,
            key,
            created_at: Timestamp(found.created_ms),
            revoked_at: Timestamp::unless_zero(found.revoked_ms),
            expire_at: Timestamp::unless_zero(found.expires_ms),
        }
    }
}

/// The IDs of a subscription and of one of its keys.
#[derive(Debug, Deserialize, JsonSchema)]
struct OfKey {
    id: String,
    key: String,
}

impl RequestPart for OfKey {}

pub(super) async fn all(caller: &Caller, subscription: String) -> Result<Vec<Key>, Problem> {
    let request = ListKeysRequest {
        environment: caller.environment.clone(),
        subscription,
    };
    let listed = caller.consumer().list_keys(request).await?.into_inner();
    let keys = listed.keys.into_iter();
    Ok(keys.map(|one| Key::new(one, String::new())).collect())
}

async fn renew(caller: Caller, input: Input<OfSubscription>) -> Result<Created<Key>, Problem> {
    let request = RenewKeyRequest {
        environment: caller.environment.clone(),
        subscription: input.path.id,
        api_key: String::new(),
        idempotency_key: caller.idempotency_key.clone(),
    };
    let renewed = caller.consumer().renew_key(request).await?.into_inner();
    let key = renewed.key.unwrap_or_default();
    Ok(Created(Key::new(key, renewed.api_key)))
}

async fn revoke(caller: Caller, input: Input<OfKey>) -> Result<NoContent, Problem> {
    let OfKey { id, key } = input.path;
    if !all(&caller, id).await?.iter().any(|one| one.id == key) {
        let message = "the subscription has no API key with this ID";
        return Err(Problem::new(
            ErrorKind::NotFound,
            ErrorCode::NotFound,
            message,
        ));
    }
    let request = KeyActionRequest {
        environment: caller.environment.clone(),
        key,
        idempotency_key: caller.idempotency_key.clone(),
    };
    caller.consumer().revoke_key(request).await?;
    Ok(NoContent)
}

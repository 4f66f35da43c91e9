//! Leases of dynamic credentials.
//!
//! Vault revokes a lease when the token that created it expires. So the store is told the earlier of the two ends, and
//! a renewal extends both.

use std::{sync::Arc, time::Duration};

use serde_json::json;
use tidegate_model::Secret;
use tokio::time::Instant;

use super::{
    client::Call,
    response::{CallError, Response},
    session::Session,
    token::{Token, seconds},
};
use crate::provider::{Lease, ReadError};

/// What Vault granted, and to which token.
struct Grant {
    token: Arc<Token>,
    start: Instant,
    duration: Duration,
    is_renewable: bool,
}

/// Returns the lease of a read that started at `start`, if it has one.
pub(super) fn of(
    response: Response,
    token: &Arc<Token>,
    start: Instant,
) -> Result<Option<Lease>, ReadError> {
    if response.lease_id.is_empty() {
        return Ok(None);
    }
    let grant = Grant {
        token: Arc::clone(token),
        start,
        duration: seconds(response.lease_duration),
        is_renewable: response.renewable,
    };
    let duration = grant.limited(start, grant.duration);
    if duration.is_zero() {
        let problem = "the lease has already expired";
        return Err(ReadError::Unavailable(problem.to_owned()));
    }
    Ok(Some(Lease {
        id: Secret::new(response.lease_id),
        duration,
        is_renewable: grant.is_renewable || duration < grant.duration,
        context: Some(Arc::new(grant)),
    }))
}

/// Extends a lease and its token. An error other than `Unavailable` makes the store read new credentials.
pub(super) async fn renew(session: &Session, lease: &Lease) -> Result<Duration, ReadError> {
    let (grant, start) = (Grant::of(lease)?, Instant::now());
    let token = &grant.token;
    if !session
        .current()
        .is_some_and(|current| Arc::ptr_eq(&current, token))
    {
        return Err(ReadError::NotFound);
    }
    let result = grant.extend(lease, start).await;
    if matches!(result, Err(CallError::Forbidden)) {
        session.discard_if_invalid(token).await?;
    }
    Ok(grant.limited(start, result?))
}

pub(super) async fn revoke(lease: &Lease) -> Result<(), ReadError> {
    let token = &Grant::of(lease)?.token;
    if !token.is_expired() {
        let body = json!({"lease_id": lease.id.expose()});
        token
            .client
            .send(Call::Post("sys/leases/revoke", &body))
            .await?;
    }
    Ok(())
}

impl Grant {
    fn of(lease: &Lease) -> Result<&Self, ReadError> {
        let context = lease.context.as_deref();
        let grant = context.and_then(|context| context.downcast_ref());
        grant.ok_or(ReadError::NotFound)
    }

    /// Returns how long the lease itself lasts from `start`, after renewing what can be renewed.
    async fn extend(&self, lease: &Lease, start: Instant) -> Result<Duration, CallError> {
        let mut granted = (self.start + self.duration) - start;
        if self.is_renewable {
            let body = json!({"lease_id": lease.id.expose(), "increment": self.duration.as_secs()});
            let call = Call::Post("sys/leases/renew", &body);
            granted = seconds(self.token.client.send(call).await?.lease_duration);
        }
        if self.limited(start, granted) < granted {
            self.token.renew().await?;
        }
        Ok(granted)
    }

    /// Shortens a duration from `start` to the end of the token.
    fn limited(&self, start: Instant, duration: Duration) -> Duration {
        let end = self.token.end();
        end.map_or(duration, |end| duration.min(end - start))
    }
}

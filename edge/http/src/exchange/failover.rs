//! Calling the endpoints of an API with failover. Source: Gravitee APIM 4.6.

use http::StatusCode;
use tidegate_edge_transport::upstream::UpstreamError;
use tidegate_policy::{Exchange, Failure};

use super::{
    Gateway,
    call::{AttemptError, Transfer, attempt, method},
};
use crate::endpoint::{Endpoints, Failover};

/// Retries until an endpoint responds, picking the next endpoint for each attempt.
///
/// Any status counts as a response; only connection failures and timeouts are retried.
pub(super) async fn call<'s>(
    exchange: &mut Exchange,
    transfer: &mut Transfer<'s>,
    gateway: &Gateway,
    endpoints: &'s Endpoints,
    failover: &Failover,
) -> Result<(), Box<Failure>> {
    // Buffer the body so that it can be replayed. Do it first: a slow client must not hold the
    // circuit's one trial call.
    let bytes_max = gateway.context.settings.content_bytes_max;
    transfer.read_request(exchange, bytes_max).await?;
    let may_retry = !failover.is_idempotent_only || method(exchange)?.is_idempotent();
    let caller = caller(exchange, failover);
    let Some(permit) = failover.admit(&caller) else {
        return Err(exhausted("the circuit is open"));
    };
    let mut attempts = 0;
    loop {
        let limit = Some(failover.slow_call);
        let error = match attempt(exchange, transfer, gateway, endpoints, limit).await {
            Ok(()) => {
                permit.succeeded();
                return Ok(());
            }
            Err(AttemptError::Request(failure)) => return Err(failure),
            Err(error) => error,
        };
        let cause = describe(&error);
        tracing::debug!(
            tidegate.api.id = exchange.api.id.as_str(),
            cause,
            attempt = attempts,
            "attempt failed"
        );
        if attempts >= failover.retries_max || !may_retry && may_be_processed(&error) {
            // A limit of the edge says nothing about the endpoints.
            if let AttemptError::Upstream(UpstreamError::Shed(shed)) = error {
                return Err(shed.into());
            }
            permit.failed();
            return Err(exhausted(&cause));
        }
        attempts += 1;
    }
}

/// Whether an endpoint may have acted on the request of a failed attempt.
pub(super) fn may_be_processed(error: &AttemptError) -> bool {
    match error {
        AttemptError::NoEndpoint | AttemptError::Request(_) => false,
        AttemptError::Upstream(error) => !error.is_connect_failure(),
        AttemptError::Redirect(_) | AttemptError::Slow => true,
    }
}

/// Returns the circuit key: the subscription, or the client's address if there is none.
pub(super) fn caller(exchange: &Exchange, failover: &Failover) -> String {
    if !failover.is_per_caller {
        return String::new();
    }
    match &exchange.subscription {
        Some(subscription) => subscription.id.to_string(),
        None => exchange.request.remote_address.to_string(),
    }
}

/// Gravitee responds with 502 and no key or body.
pub(super) fn exhausted(cause: &str) -> Box<Failure> {
    Box::new(Failure::new(StatusCode::BAD_GATEWAY).with_cause(cause))
}

fn describe(error: &AttemptError) -> String {
    match error {
        AttemptError::NoEndpoint => "no endpoint is alive".to_owned(),
        AttemptError::Request(_) => "the request cannot be sent".to_owned(),
        AttemptError::Slow => "no response head within the slow call duration".to_owned(),
        AttemptError::Upstream(error) | AttemptError::Redirect(error) => chain(error),
    }
}

fn chain(error: &UpstreamError) -> String {
    match std::error::Error::source(error) {
        Some(source) => format!("{error}: {source}"),
        None => error.to_string(),
    }
}

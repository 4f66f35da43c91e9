//! Tries the endpoints of an operation in turn.

use http::StatusCode;
use tidegate_policy::Failure;
use tokio::time::timeout;

use crate::{
    MessageApi,
    endpoint::{EndpointError, Route},
};

/// Returns the result of the first route that can be reached, with its position. Without failover there is one attempt.
///
/// Unless the operation `is_idempotent`, the API can ask that it is not repeated once a broker may have taken it.
pub(super) async fn first_reachable<T>(
    api: &MessageApi,
    routes: &[Route],
    is_idempotent: bool,
    attempt: impl AsyncFn(&Route) -> Result<T, EndpointError>,
) -> Result<(T, usize), Box<Failure>> {
    let may_repeat = is_idempotent
        || api
            .failover
            .as_ref()
            .is_none_or(|failover| !failover.idempotent_only);
    let mut last = None;
    for (position, route) in routes.iter().enumerate().cycle().take(api.attempts_max()) {
        let result = timeout(api.attempt_timeout(), attempt(route)).await;
        let error = match result.unwrap_or_else(|_elapsed| {
            Err(EndpointError::Disconnected(
                "the broker did not respond in time".to_owned(),
            ))
        }) {
            Ok(value) => return Ok((value, position)),
            Err(error) if !error.is_outage() => return Err(error.into()),
            Err(error) => last.insert(error),
        };
        tracing::debug!(%error, endpoint = &*route.endpoint.name, "attempt failed");
        if !may_repeat && matches!(error, EndpointError::Disconnected(_)) {
            break;
        }
    }
    let mut failure: Box<Failure> = last
        .unwrap_or_else(|| EndpointError::Unreachable("no endpoint".to_owned()))
        .into();
    if api.failover.is_some() {
        // As for a proxy API whose attempts are used up.
        failure.status = StatusCode::BAD_GATEWAY;
    }
    Err(failure)
}

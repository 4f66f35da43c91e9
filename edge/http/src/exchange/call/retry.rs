//! The attempts of a route's request: another endpoint after a connect failure, and the retries of its rule.

use std::{sync::Arc, time::Duration};

use tidegate_edge_core::discovery::{DiscoveredGroup, DiscoveryReport};
use tidegate_model::gateway::Retry;
use tidegate_policy::{Exchange, Failure};

use super::{
    attempt::{AttemptError, attempt, next_destination},
    failover::{self, Attempted, Attempts},
    transfer::Transfer,
};
use crate::exchange::failures::{no_endpoint, request_timeout};

/// The endpoints that one attempt tries to connect to.
const CONNECTS_MAX: usize = 10;

/// Calls the backend, with `path` instead of the request's, and leaves the last response in the exchange.
pub(in crate::exchange) async fn forward(
    retry: Option<&Retry>,
    path: Option<&str>,
    exchange: &mut Exchange,
    transfer: &mut Transfer<'_>,
) -> Result<(), Box<Failure>> {
    // A connect failure leaves the body unread, so only retries need a copy.
    transfer.record_request(exchange, retry.map_or(0, |_| transfer.bytes_max()));
    let mut attempts = RouteAttempts {
        retry,
        path,
        backoff_ms: None,
    };
    match failover::run(&mut attempts, "", exchange, transfer).await {
        Ok(_status) => Ok(()),
        Err(AttemptError::Slow) => Err(request_timeout()),
        Err(AttemptError::NoEndpoint) => Err(without_endpoints(transfer)),
        Err(error) => Err(error.into_failure(exchange)),
    }
}

/// Names the Service, because a rule can have several and Kubernetes reports nothing on the route.
fn without_endpoints(transfer: &Transfer<'_>) -> Box<Failure> {
    let groups = transfer.route.backend.endpoints.groups();
    let Some(group) = groups.first().and_then(|it| DiscoveredGroup::of("", it)) else {
        return no_endpoint();
    };
    let DiscoveryReport { group, cause, .. } = group.report();
    let separator = if cause.is_empty() { "" } else { ": " };
    let cause = format!("the Service {group} has no ready endpoints{separator}{cause}");
    Box::new(no_endpoint().with_cause(cause))
}

struct RouteAttempts<'a> {
    retry: Option<&'a Retry>,
    path: Option<&'a str>,
    /// The wait before the next attempt.
    backoff_ms: Option<u64>,
}

impl<'s> Attempts<'s> for RouteAttempts<'_> {
    const COUNTS_SERVER_ERRORS: bool = false;

    async fn attempt(&mut self, exchange: &mut Exchange, transfer: &mut Transfer<'s>) -> Attempted {
        if let Some(millis) = self.backoff_ms {
            tokio::time::sleep(Duration::from_millis(millis)).await;
        }
        let mut connects = 1;
        loop {
            if let Some(path) = self.path {
                let mut next =
                    next_destination(exchange, transfer).ok_or(AttemptError::NoEndpoint)?;
                // A step that routes the request has chosen its whole path.
                next.path.get_or_insert_with(|| (path.to_owned(), None));
                transfer.balancing.set_next(next, exchange);
            }
            let Err(error) = attempt(exchange, transfer, |_, _| ()).await else {
                return Ok(exchange.response.status);
            };
            let tries_another = connects < CONNECTS_MAX
                && error.is_endpoint_fault()
                && !error.may_be_processed()
                && transfer.is_repeatable(exchange)
                && has_untried_endpoint(transfer);
            if !tries_another {
                return Err(error);
            }
            connects += 1;
        }
    }

    /// The author of the rule has asked for retries, and can match methods.
    fn is_safe_to_repeat(&self, _: &Attempted, _: &Exchange) -> bool {
        true
    }

    fn advance(&mut self, last: &Attempted, _: &Exchange, _: &Transfer<'s>) -> bool {
        let Some(retry) = self.retry else {
            return false;
        };
        self.backoff_ms = retry.backoff_ms;
        match last {
            Ok(status) => retry.statuses.contains(&status.as_u16()),
            Err(error) => error.is_endpoint_fault(),
        }
    }
}

fn has_untried_endpoint(transfer: &Transfer<'_>) -> bool {
    let last = transfer.called.as_ref().map(|called| &called.destination);
    let Some(last) = last.filter(|last| last.target_override.is_none()) else {
        return false;
    };
    let groups = transfer.route.backend.endpoints.groups().iter();
    groups.flat_map(|group| group.endpoints()).any(|endpoint| {
        let mut tried = transfer.balancing.tried.iter().chain([&*last.endpoint]);
        !tried.any(|tried| Arc::ptr_eq(tried, &endpoint))
    })
}

//! Where the requests of a route go, and under which rules.

use std::time::Duration;

use tidegate_edge_core::endpoint::time_limit;
use tidegate_model::{api::Api, gateway::Timeouts};

use crate::{
    cors::Cors,
    endpoint::{Endpoints, Failover},
};

/// Applies if an endpoint has no read timeout.
const CALL_TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);

/// The endpoints, retries and CORS rules of a route. The request path reads them from its route, never from the API.
#[derive(Debug, Default)]
pub struct Backend {
    /// Its endpoints; none for a message API.
    pub endpoints: Endpoints,
    /// Retry settings for endpoint calls, if enabled.
    pub failover: Option<Failover>,
    /// Its CORS rules, if any.
    pub cors: Option<Cors>,
    /// Its request timeout, unless that is the edge's.
    pub(crate) timeout: Option<RequestTimeout>,
    /// The longest read timeout of its endpoints.
    pub read_timeout: Duration,
    pub(crate) response_limits: ResponseLimits,
}

/// The timeouts of a rule, which last until the end of the response's body. 0 means none.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct ResponseLimits {
    request_ms: u32,
    attempt_ms: u32,
}

impl ResponseLimits {
    pub(crate) fn of(timeouts: &Timeouts) -> Self {
        let [request_ms, attempt_ms] = [timeouts.request_ms, timeouts.backend_request_ms]
            .map(|millis| u32::try_from(millis.unwrap_or(0)).unwrap_or(0));
        Self {
            request_ms,
            attempt_ms,
        }
    }

    /// Counts from the arrival of the request.
    pub(crate) fn request(self) -> Option<Duration> {
        (self.request_ms > 0).then(|| time_limit(self.request_ms))
    }

    /// Counts from the start of each call.
    pub(crate) fn attempt(self) -> Option<Duration> {
        (self.attempt_ms > 0).then(|| time_limit(self.attempt_ms))
    }
}

/// How the time from a request's arrival to its response head differs from the edge's limit.
#[derive(Debug, Clone, Copy)]
pub(crate) enum RequestTimeout {
    /// The endpoints may take this long over all attempts, in addition.
    Extended(Duration),
    /// This limit applies instead.
    Fixed(Duration),
}

impl RequestTimeout {
    /// Returns the limit on an edge whose own is `default`.
    pub(crate) fn limit(self, default: Option<Duration>) -> Option<Duration> {
        match self {
            Self::Extended(extra) => Some(default?.saturating_add(extra)),
            Self::Fixed(limit) => Some(limit),
        }
    }
}

impl Backend {
    pub(super) fn new(api: &Api, endpoints: Endpoints, cors: Option<Cors>) -> Self {
        let read_timeout = longest_read_timeout(api);
        Self {
            endpoints,
            failover: Failover::compile(api.failover.as_ref()),
            cors,
            timeout: api
                .kind
                .is_ai()
                .then(|| RequestTimeout::Extended(call_timeout(api, read_timeout))),
            read_timeout,
            response_limits: ResponseLimits::default(),
        }
    }

    /// Whether the fast path can call it.
    pub(super) fn is_passthrough(&self) -> bool {
        let Self {
            endpoints,
            failover,
            cors,
            timeout,
            read_timeout: _,
            response_limits: _,
        } = self;
        !endpoints.needs_exchange() && failover.is_none() && cors.is_none() && timeout.is_none()
    }
}

fn longest_read_timeout(api: &Api) -> Duration {
    let configurations = api.endpoint_groups.iter().flat_map(|group| {
        let discovered = group
            .discovery()
            .map(|_| group.discovered_http_configuration());
        group
            .endpoints
            .iter()
            .map(|endpoint| endpoint.http_configuration(group))
            .chain(discovered)
    });
    configurations
        .flatten()
        .map(|configuration| time_limit(configuration.http.read_timeout_ms))
        .max()
        .unwrap_or_default()
}

fn call_timeout(api: &Api, read_timeout: Duration) -> Duration {
    let failover = api.failover.as_ref().filter(|failover| failover.enabled);
    let attempts = failover.map_or(1, |failover| failover.max_retries.saturating_add(1));
    let providers = api.llm_endpoints();
    let models = providers.iter().flat_map(|(_, llm)| llm.models.values());
    let models_max = models.map(|model| 1 + model.fallbacks.len()).max();
    read_timeout
        .saturating_mul(attempts)
        .saturating_mul(u32::try_from(models_max.unwrap_or(1)).unwrap_or(u32::MAX))
        .min(CALL_TIMEOUT_MAX)
}

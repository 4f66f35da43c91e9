//! Where the requests of a route go, and under which rules.

use std::time::Duration;

use tidegate_edge_core::endpoint::time_limit;
use tidegate_edge_transport::time_limit::TimeLimit;
use tidegate_model::{
    api::{Api, ApiKind, HttpOptions},
    gateway::Timeouts,
};

use crate::{
    cors::Cors,
    endpoint::{Endpoints, Failover},
};

/// Applies if an endpoint has no read timeout.
const CALL_TIMEOUT_MAX: Duration = Duration::from_secs(24 * 3600);

/// The request timeout of message APIs, whose endpoints have no timeout that a definition sets.
pub(crate) const MESSAGE_TIMEOUT: Duration = Duration::from_secs(30);

const EDGE_SETTING: &str = "the edge's --request-timeout";
pub(super) const RULE_REQUEST_SETTING: &str = "the rule's timeouts.request";
pub(super) const RULE_ATTEMPT_SETTING: &str = "the rule's timeouts.backendRequest";

/// The endpoints, retries and CORS rules of a route. The request path reads them from its route, never from the API.
#[derive(Debug, Default)]
pub struct Backend {
    /// Its endpoints; none for a message API.
    pub endpoints: Endpoints,
    /// Retry settings for endpoint calls, if enabled.
    pub failover: Option<Failover>,
    /// Its CORS rules, if any.
    pub cors: Option<Cors>,
    pub(crate) timeout: RequestTimeout,
    /// The longest read timeout of its endpoints.
    pub read_timeout: Duration,
    /// The longest idle timeout of its endpoints.
    pub(crate) idle_timeout: Duration,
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
    pub(crate) fn request(self) -> Option<TimeLimit> {
        (self.request_ms > 0)
            .then(|| TimeLimit::new(RULE_REQUEST_SETTING, time_limit(self.request_ms)))
    }

    /// Counts from the start of each call.
    pub(crate) fn attempt(self) -> Option<TimeLimit> {
        (self.attempt_ms > 0)
            .then(|| TimeLimit::new(RULE_ATTEMPT_SETTING, time_limit(self.attempt_ms)))
    }
}

/// What limits the time from a request's arrival to its response head. The timeouts of endpoints apply besides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum RequestTimeout {
    /// The edge's setting, if it has one.
    #[default]
    OfEdge,
    /// The edge's setting, or else this time.
    OfEdgeOr(Duration),
    /// The edge's setting, if it has one, plus this time for all attempts.
    Extended(Duration),
    /// The setting of a rule.
    OfRule(Duration),
}

impl RequestTimeout {
    /// Returns the limit on an edge whose setting is `of_edge`.
    #[inline]
    pub(crate) fn limit(self, of_edge: Option<Duration>) -> Option<TimeLimit> {
        Some(match self {
            Self::OfEdge => TimeLimit::new(EDGE_SETTING, of_edge?),
            Self::OfEdgeOr(default) => TimeLimit::new(EDGE_SETTING, of_edge.unwrap_or(default)),
            Self::Extended(extra) => TimeLimit::new(
                "the sum of the edge's --request-timeout and the timeouts of all attempts",
                of_edge?.saturating_add(extra),
            ),
            Self::OfRule(time) => TimeLimit::new(RULE_REQUEST_SETTING, time),
        })
    }
}

impl Backend {
    pub(super) fn new(api: &Api, endpoints: Endpoints, cors: Option<Cors>) -> Self {
        let read_timeout = longest_timeout(api, |http| http.read_timeout_ms);
        Self {
            endpoints,
            failover: Failover::compile(api.failover.as_ref()),
            cors,
            timeout: match api.kind {
                ApiKind::Message => RequestTimeout::OfEdgeOr(MESSAGE_TIMEOUT),
                kind if kind.is_ai() => RequestTimeout::Extended(call_timeout(api, read_timeout)),
                _ => RequestTimeout::OfEdge,
            },
            idle_timeout: longest_timeout(api, |http| http.idle_timeout_ms),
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
            idle_timeout: _,
            response_limits: _,
        } = self;
        !endpoints.needs_exchange()
            && failover.is_none()
            && cors.is_none()
            && *timeout == RequestTimeout::OfEdge
    }
}

fn longest_timeout(api: &Api, millis: fn(&HttpOptions) -> u32) -> Duration {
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
        .map(|configuration| time_limit(millis(&configuration.http)))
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

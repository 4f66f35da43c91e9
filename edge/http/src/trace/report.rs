//! The result of a traced request.

use std::time::Duration;

use tidegate_edge_core::trace::{FailureTrace, FlowTrace, StepTrace};

/// The trace of one request.
#[derive(Debug, Clone, Default)]
pub struct Trace {
    /// The plans in the order in which they are tried.
    pub plans: Vec<PlanTrace>,
    /// Flows that were evaluated, selected or not.
    pub flows: Vec<FlowTrace>,
    /// Steps in the order in which they began.
    pub steps: Vec<StepTrace>,
    /// Number of steps omitted because of size limits.
    pub steps_omitted: usize,
    /// The call of the endpoint, if there was one.
    pub endpoint: Option<EndpointTrace>,
    /// The response the client would have received; `None` on timeout.
    pub response: Option<TracedMessage>,
    /// Why the response is an error of the edge, if it is one.
    pub failure: Option<FailureTrace>,
    /// From the request's arrival to the end of the response.
    pub duration: Duration,
    /// Whether the request timed out before the response was complete.
    pub is_timed_out: bool,
}

/// The security chain's decision about one plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlanTrace {
    /// ID of the plan.
    pub id: String,
    /// Its name.
    pub name: String,
    /// How its clients identify themselves.
    pub security: &'static str,
    /// Why it was not chosen; `None` for the chosen one.
    pub reason: Option<String>,
}

/// The call of the endpoint.
#[derive(Debug, Clone, Default)]
pub struct EndpointTrace {
    /// Where the last attempt went.
    pub url: String,
    /// Time to the response head of that.
    pub duration: Duration,
    /// The request that was sent.
    pub request: TracedMessage,
    /// The response, if any.
    pub response: Option<TracedMessage>,
    /// Every endpoint that was called.
    pub attempts: Vec<EndpointAttempts>,
}

/// Calls of one endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndpointAttempts {
    /// Its group.
    pub group: String,
    /// Its name.
    pub endpoint: String,
    /// Calls that got a response.
    pub responded: u64,
    /// Calls that got none.
    pub failed: u64,
}

/// A message as it passed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TracedMessage {
    /// Method of a request.
    pub method: Option<String>,
    /// Status of a response.
    pub status: Option<u16>,
    /// Headers by name.
    pub headers: Vec<(String, String)>,
    /// The start of the body, if it is text.
    pub body: String,
}

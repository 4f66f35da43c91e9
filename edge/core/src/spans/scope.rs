//! What the spans of one sampled request share.

use std::rc::Rc;

use tidegate_policy::{Failure, HttpClient, Services};
use tidegate_tracer::{KeyValue, Parent, Span, text};

use super::{callout::TracedClient, steps::StepSpans};
use crate::redactor::Redactor;

/// The state of one sampled request.
#[derive(Debug)]
pub struct SpanScope {
    /// Whether the API asks for verbose traces.
    pub is_verbose: bool,
    /// Redacts its credentials.
    pub redactor: Redactor,
    /// The worker's client, which records nothing.
    pub http: Rc<dyn HttpClient>,
}

impl SpanScope {
    /// Returns services whose steps and HTTP calls are recorded as children of `parent`.
    #[must_use]
    pub fn services(self: &Rc<Self>, base: &Services, parent: &Parent) -> Services {
        Services {
            http: Rc::new(TracedClient {
                scope: Rc::clone(self),
                parent: parent.clone(),
            }),
            step_tracer: Some(Rc::new(StepSpans {
                scope: Rc::clone(self),
                parent: parent.clone(),
            })),
            ..base.clone()
        }
    }
}

/// Adds the status and the key of a failure, never its texts. As for a server, only 5xx is an error.
pub fn record_failure(span: &mut Span, failure: &Failure) {
    let key = failure.key.as_deref();
    span.set(KeyValue::new(
        "tidegate.error.status_code",
        i64::from(failure.status.as_u16()),
    ));
    span.extend(key.map(|key| text("tidegate.error.key", key)));
    if failure.status.is_server_error() {
        span.fail(key.unwrap_or(failure.status.as_str()));
    }
}

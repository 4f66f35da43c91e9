//! The outcome of the last call, which ejection, circuit breakers and caches read.

use std::rc::Rc;

use http_body::Body as _;
use tidegate_edge_core::outcome::Outcome;
use tidegate_edge_messages::StreamFailure;
use tidegate_edge_transport::body::{BodyEnd, BodyError};
use tidegate_policy::ExchangeResponse;

use super::transfer::Transfer;
use crate::exchange::outcome::Class;

impl Transfer<'_> {
    /// Classifies the response by its head, and by as much of its body as has been read.
    pub(in crate::exchange) fn class(&self, response: &ExchangeResponse) -> Class {
        let head = Class::of_response(response.status, &response.headers);
        if head.outcome != Outcome::Success {
            return head;
        }
        let end = self
            .response_trailers
            .as_ref()
            .map_or(BodyEnd::Complete, BodyEnd::Trailers);
        reported(self.stream_failure.as_ref()).unwrap_or_else(|| Class::of_end(end))
    }

    /// Gives `observer` the class of the response body when that ends; a success at once if nothing of it streams.
    pub(in crate::exchange) fn on_body_end(&mut self, observer: impl FnOnce(Class) + 'static) {
        let body = &mut self.response_body;
        if body.is_replayable() || body.is_end_stream() {
            return observer(Class::default());
        }
        let failure = self.stream_failure.clone();
        let upload = self
            .recorded
            .as_ref()
            .map(|body| Rc::clone(&body.has_failed));
        *body = std::mem::take(body).observed(move |bytes, end| {
            observer(reported(failure.as_ref()).unwrap_or_else(|| match end {
                // With these, a client could eject a healthy endpoint.
                _ if upload.is_some_and(|has_failed| has_failed.get()) => Class::CLIENT_ABORTED,
                BodyEnd::Failed(BodyError::Shed(_) | BodyError::TooLarge { .. }) => {
                    Class::CLIENT_ABORTED
                }
                // Leaving is how a client ends a stream that works.
                BodyEnd::Abandoned if bytes > 0 => Class::default(),
                _ => Class::of_end(end),
            }));
        });
    }
}

fn reported(failure: Option<&StreamFailure>) -> Option<Class> {
    let &(outcome, _) = failure?.get()?;
    Some(Class {
        outcome,
        error_key: None,
    })
}

//! What the HTTP data plane passes to a message API, and gets back.

use std::{
    cell::{Cell, OnceCell},
    fmt,
    rc::Rc,
    sync::Arc,
};

use futures::future::LocalBoxFuture;
use http::StatusCode;
use tidegate_edge_core::{outcome::Outcome, spans::SpanScope};
use tidegate_edge_transport::{body::Body, upstream::UpgradedIo};
use tidegate_policy::{ApiInfo, Failure};
use tidegate_tracer::Parent;

use crate::{MessageApi, MessageFlows};

/// A request that has passed its plan and its request steps.
pub struct MessageRequest {
    /// Its API.
    pub api: Arc<MessageApi>,
    /// The flows that it has matched.
    pub flows: MessageFlows,
    /// Names the consumer group or the queue. Requests with the same one share the messages.
    pub client_identifier: String,
    /// Whether no later request can have that identifier.
    pub is_transient: bool,
    /// Resolves when a stream must end.
    pub closing: LocalBoxFuture<'static, CloseReason>,
    /// For a WebSocket: resolves when `closing` would, but not for a deployment or a drain.
    pub revoked: Option<LocalBoxFuture<'static, CloseReason>>,
    /// Where `closing` puts newer properties, dictionaries and secrets for the steps of later messages.
    pub newer_info: Rc<Cell<Option<Arc<ApiInfo>>>>,
    /// Where a stream puts the failure that ends it.
    pub failure: StreamFailure,
    /// Whether it meets the API's logging condition.
    pub is_logged: bool,
    /// Its server span, if the API is traced, with the scope of its spans if it is sampled.
    pub trace: Option<(Parent, Option<Rc<SpanScope>>)>,
}

/// The error that closed a stream after its response head, if any.
#[derive(Clone, Debug, Default)]
pub struct StreamFailure(Rc<OnceCell<(Outcome, Failure)>>);

impl StreamFailure {
    /// Returns the first failure, with the outcome that it gives the stream.
    #[must_use]
    pub fn get(&self) -> Option<&(Outcome, Failure)> {
        self.0.get()
    }

    /// Notes that the endpoint has reported an error inside its stream.
    pub fn set_reported(&self, failure: Failure) {
        self.0.get_or_init(|| (Outcome::Failed, failure));
    }

    /// Notes that a message of the client was not published.
    pub(crate) fn set_publishing(&self, failure: &Failure) {
        self.0.get_or_init(|| {
            (
                Outcome::of_status(failure.status.as_u16(), true),
                failure.clone(),
            )
        });
    }

    /// Records an error in reading or processing messages for the client. The stream has failed, unless another
    /// request of the same client took over its session.
    pub(crate) fn set_subscribing(&self, failure: &Failure) {
        let outcome = match failure.status {
            StatusCode::CONFLICT => Outcome::Rejected,
            _ => Outcome::Failed,
        };
        self.0.get_or_init(|| (outcome, failure.clone()));
    }
}

/// The rest of a response whose status and headers are in the exchange.
pub enum MessageResponse {
    /// The content is in the exchange too. Call the function once it is written, to acknowledge its messages.
    Complete(Option<Box<dyn FnOnce()>>),
    /// A body that may never end.
    Stream(Body),
    /// A WebSocket.
    Upgrade(UpgradedIo),
}

/// Why the edge ends a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CloseReason {
    /// The edge drains, or the API or the subscription has changed. The client should connect again.
    Reconnect,
    /// The subscription is closed, or it or the client's token has expired.
    Unauthorized,
}

impl fmt::Debug for MessageRequest {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("MessageRequest")
            .finish_non_exhaustive()
    }
}

impl fmt::Debug for MessageResponse {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("MessageResponse")
            .finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::endpoint::EndpointError;

    #[test]
    fn the_first_error_ends_a_stream_and_a_takeover_is_no_failure() {
        let takeover = Box::<Failure>::from(EndpointError::SessionTakenOver);
        let outage = Box::<Failure>::from(EndpointError::Disconnected(String::new()));
        for (first, second, outcome) in [
            (&*takeover, &*outage, Outcome::Rejected),
            (&*outage, &*takeover, Outcome::Failed),
        ] {
            let stream = StreamFailure::default();
            stream.set_subscribing(first);
            stream.set_subscribing(second);
            assert_eq!(stream.get(), Some(&(outcome, first.clone())));
        }
    }
}

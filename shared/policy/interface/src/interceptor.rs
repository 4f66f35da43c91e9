//! Interceptors around the endpoint call, and reporting hooks that policies attach to an exchange.

use std::{borrow::Cow, fmt, rc::Rc, sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_expression::{Text, Value};

use crate::{exchange::Exchange, future::BoxFuture, outcome::Failure, services::Services};

/// Wraps the invoker, and may respond instead of it, retry it or observe it.
///
/// A request step adds one to [`Exchange::interceptors`]; the last one added is the outermost. The
/// request's headers and content stay in the exchange after a call, so that it can be retried.
pub trait Interceptor: Send + Sync + fmt::Debug {
    /// Whether it may send the request more than once. A short body is then buffered, and any other is recorded as it passes.
    fn repeats_request(&self) -> bool {
        false
    }

    /// Whether it may read or keep the body of the response, which must then not be compressed.
    fn reads_response(&self) -> bool {
        false
    }

    /// Whether it needs [`Invocation::request_stream`] for any body that is not buffered, to tell a slow client from a slow endpoint.
    fn times_endpoint(&self) -> bool {
        false
    }

    /// Leaves a response in the exchange.
    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;
}

/// Takes the copy of a complete body.
pub type BodyReceiver = Box<dyn FnOnce(Bytes)>;

/// The inner call that an interceptor wraps.
pub trait Invocation {
    /// Calls the inner interceptors and the endpoint, and leaves the response's head in the
    /// exchange; its body streams to the client unless [`Invocation::read_response`] takes it.
    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;

    /// Returns the request's body, if that is recorded as it streams.
    fn request_stream(&self) -> Option<Rc<dyn RequestStream>>;

    /// False if the request's stream is lost, or if another call could run an MCP tool twice.
    fn is_repeatable(&self, exchange: &Exchange) -> bool;

    /// Reads the response's body into `exchange.response.content`, if it is not there yet.
    fn read_response<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;

    /// Drops the last call's response, including its body, before a retry or a local response.
    fn discard_response(&mut self, exchange: &mut Exchange);

    /// Lets the response's body stream, and gives `receiver` a copy at its end. There is no copy of a body that fails,
    /// has trailers, or exceeds `bytes_max` or its API's share of memory.
    fn copy_response(&mut self, bytes_max: usize, receiver: BodyReceiver);

    /// Returns the request's endpoint group, if the API splits its traffic. Before a call, it chooses the group that the
    /// call then prefers. After a call, it returns the group that has responded.
    fn split_group(&mut self, exchange: &Exchange) -> Option<Text>;

    /// Returns how the edge spells a URL of the last response for the client, unless it leaves that as it is.
    fn client_url(&self, exchange: &Exchange, url: &str) -> Option<String>;

    /// Returns whether the last call, whose error is `failure`, has failed so far. `None` means that the call says
    /// nothing about the endpoint, as when the client is at fault or the edge has shed it.
    fn has_failed(&self, exchange: &Exchange, failure: Option<&Failure>) -> Option<bool>;

    /// Calls `notify` if the endpoint aborts the body of the last response, or reports a failure at its end.
    fn on_body_failure(&mut self, notify: Box<dyn FnOnce()>);
}

/// A request body that reaches the endpoint while the client is still sending it.
pub trait RequestStream {
    /// Whether all that was sent of it can be sent again.
    fn is_repeatable(&self) -> bool;

    /// Returns how long the current call has waited for its endpoint alone; zero while it waits for the client.
    fn endpoint_wait(&self) -> Duration;

    /// Gives `receiver` a copy of the body at its end. There is no copy once a call has begun, nor of a body that fails,
    /// has trailers, or exceeds its limit or its API's share of memory.
    fn copy(&self, receiver: BodyReceiver);
}

/// Data that policies add to the exchange's access-log record.
#[derive(Clone, Debug, Default)]
pub struct Reporting {
    /// Metrics set by policies, in order; a later one of the same name replaces the earlier.
    pub metrics: Vec<(Text, Value)>,
    /// Errors that policies found in an exchange but tolerated.
    pub tolerated_errors: Vec<String>,
    /// Masks of logged headers and bodies, applied in order.
    pub masks: Vec<Arc<dyn LogMask>>,
    /// Notified when the exchange's response is complete.
    pub reporters: Vec<Arc<dyn Reporter>>,
}

/// Masks parts of what is logged. The traffic itself is never changed.
pub trait LogMask: Send + Sync + fmt::Debug {
    /// Returns the value to log for a header.
    fn header<'a>(&self, name: &str, value: &'a str) -> Cow<'a, str>;

    /// Returns the body to log.
    fn body<'a>(&self, content_type: Option<&str>, body: &'a str) -> Cow<'a, str>;
}

/// Receives the records of finished exchanges.
pub trait Reporter: Send + Sync + fmt::Debug {
    /// Receives an exchange's access-log record as JSON. Asynchronous work must be spawned on
    /// `services.tasks`.
    fn report(&self, record: &serde_json::Value, services: &Services);
}

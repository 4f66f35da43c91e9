//! Interceptors around the endpoint call, and reporting hooks that policies attach to an exchange.

use std::{borrow::Cow, fmt, sync::Arc};

use tidegate_expression::{Text, Value};

use crate::{exchange::Exchange, future::BoxFuture, outcome::Failure, services::Services};

/// Wraps the invoker, and may respond instead of it, retry it or observe it.
///
/// A request step adds one to [`Exchange::interceptors`]; the last one added is the outermost. The
/// request's headers and content stay in the exchange after a call, so that it can be retried. An
/// interceptor that retries must declare that it needs the content.
pub trait Interceptor: Send + Sync + fmt::Debug {
    /// Leaves a response in the exchange.
    fn around<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
        inner: &'a mut dyn Invocation,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;
}

/// The inner call that an interceptor wraps.
pub trait Invocation {
    /// Calls the inner interceptors and the endpoint, and leaves the response's head in the
    /// exchange; its body streams to the client unless [`Invocation::read_response`] takes it.
    fn call<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;

    /// Reads the response's body into `exchange.response.content`, if it is not there yet.
    fn read_response<'a>(
        &'a mut self,
        exchange: &'a mut Exchange,
    ) -> BoxFuture<'a, Result<(), Box<Failure>>>;

    /// Drops the last call's response, including its body, before a retry or a local response.
    fn discard_response(&mut self, exchange: &mut Exchange);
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

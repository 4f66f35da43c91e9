//! The OpenTelemetry spans of a request: the server span, the stages under it, and the attempts to call an endpoint.

mod request;
mod stages;

pub(super) use request::RequestSpans;

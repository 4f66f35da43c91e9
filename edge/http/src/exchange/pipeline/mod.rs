//! The phases of one request, in the order of Gravitee APIM 4.6. They know its protocol only as a `Protocol`.

mod access;
mod client_url;
mod flows;
mod grpc_web;
mod guards;
mod in_flight;
mod invocation;
mod other_readings;
mod phases;
mod platform;
mod push;
mod record;
mod response;
mod state;
mod streams;
mod traced;

pub(crate) use self::traced::{TraceOutcome, TraceSink};
pub(super) use self::{in_flight::InFlight, state::RequestPipeline};

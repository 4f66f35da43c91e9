//! OpenTelemetry spans that data planes share: those of policies and of their calls. Debug traces are in `trace`.

mod callout;
mod http;

mod scope;
mod settings;
mod snapshot;
mod steps;

pub use self::{
    http::{ClientRequest, client_span, finish_client_span, method_name, protocol_version},
    scope::{SpanScope, record_failure},
    settings::ApiTracing,
    snapshot::message_snapshot,
};

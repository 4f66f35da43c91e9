//! A receiver of OTLP over gRPC and HTTP, which decodes what it gets for assertions.

mod received;
mod receiver;

pub use received::{Attributes, LogRecord, Received, Span};
pub use receiver::{Behaviour, Receiver};

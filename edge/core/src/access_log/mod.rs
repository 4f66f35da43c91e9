//! Access log: one JSON line per completed request, written by a dedicated thread.
//!
//! A worker pushes an [`AccessRecord`] to a bounded queue and continues; if the writer falls
//! behind, records are dropped and counted. Records never hold keys, header values or bodies.

mod messages;
mod queue;
mod record;
mod sample_rate;
#[cfg(test)]
mod tests;
mod writer;

pub use self::{
    messages::{CREDENTIAL_HEADERS, ExchangeLog, LoggedMessage, MessageLog},
    queue::{AccessLog, AccessLogTarget, AccessLogWriter, Dropped, RecordExport},
    record::AccessRecord,
    sample_rate::SampleRate,
};

//! One JSON line per answered request, written by a thread of its own.
//!
//! A worker hands a finished [`AccessRecord`] over a bounded queue and goes on; when the writer is
//! behind, records are dropped and counted. Records never hold keys, header values or bodies.

mod messages;
mod queue;
mod record;
mod share;
#[cfg(test)]
mod tests;
mod writer;

pub use self::{
    messages::{ExchangeLog, LoggedMessage},
    queue::{AccessLog, AccessLogTarget, AccessLogWriter, Dropped},
    record::AccessRecord,
    share::Share,
};

//! What operators see of messages: counts of all, and logs and spans of a sample.

mod ledger;
mod log;
mod metrics;
mod settings;
mod spans;
mod state;

pub(crate) use ledger::Ledger;
pub(crate) use log::{MessageLogger, Side};
pub use metrics::MessageMetrics;
pub(crate) use metrics::{ApiCounters, AttemptOutcome, Subscriber};
pub(crate) use settings::{Reporting, Sampler};
pub(crate) use spans::MessageSpans;
pub(crate) use state::{DropReason, State};

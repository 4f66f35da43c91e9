//! What operators see of messages: counts of all, and logs and spans of a sample.

mod log;
mod metrics;
mod settings;
mod spans;

pub use metrics::MessageMetrics;
pub(crate) use {
    log::{MessageLogger, Side},
    metrics::{ApiCounters, AttemptOutcome, Outcome, Subscriber},
    settings::{Reporting, Sampler},
    spans::MessageSpans,
};

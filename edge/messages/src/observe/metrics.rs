//! The counters of message APIs.

use std::{
    fmt::Error,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, NoLabelSet},
    metrics::MetricType,
};
use tidegate_edge_core::metrics::{PerApi, PerApiCounters};
use tidegate_telemetry::names;

use crate::endpoint::Operation;

/// What has become of a message.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Outcome {
    /// The broker has taken it, or it was passed to the client.
    Delivered,
    Filtered,
    Failed,
}

const OUTCOMES: [&str; 3] = ["delivered", "filtered", "failed"];

/// What has followed from one request to the callback of a webhook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AttemptOutcome {
    Delivered,
    Retried,
    DeadLettered,
    Skipped,
    /// The subscription has failed.
    Failed,
}

impl AttemptOutcome {
    const NAMES: [&str; 5] = ["delivered", "retried", "dead-lettered", "skipped", "failed"];

    pub(crate) fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }
}

/// The counters of all message APIs of an edge. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct MessageMetrics(Arc<PerApi<ApiCounters>>);

/// The counters of one API, by operation.
#[derive(Debug, Default)]
pub(crate) struct ApiCounters {
    messages: [[AtomicU64; OUTCOMES.len()]; 2],
    bytes: [AtomicU64; 2],
    subscribers: AtomicU64,
    attempts: [AtomicU64; AttemptOutcome::NAMES.len()],
}

/// Counts a subscriber until it is dropped.
#[derive(Debug)]
pub(crate) struct Subscriber(Arc<ApiCounters>);

impl MessageMetrics {
    pub(crate) fn api(&self, id: &str, is_served: impl Fn(&str) -> bool) -> Arc<ApiCounters> {
        self.0.of(id, is_served)
    }
}

impl ApiCounters {
    pub(crate) fn count(&self, operation: Operation, outcome: Outcome, bytes: usize) {
        self.messages[operation as usize][outcome as usize].fetch_add(1, Relaxed);
        if let Outcome::Delivered = outcome {
            self.bytes[operation as usize].fetch_add(bytes as u64, Relaxed);
        }
    }

    pub(crate) fn count_attempt(&self, outcome: AttemptOutcome) {
        self.attempts[outcome as usize].fetch_add(1, Relaxed);
    }

    pub(crate) fn subscriber(self: &Arc<Self>) -> Subscriber {
        self.subscribers.fetch_add(1, Relaxed);
        Subscriber(Arc::clone(self))
    }
}

impl Drop for Subscriber {
    fn drop(&mut self) {
        self.0.subscribers.fetch_sub(1, Relaxed);
    }
}

impl PerApiCounters for ApiCounters {
    fn open(&self) -> u64 {
        self.subscribers.load(Relaxed)
    }
}

impl Collector for MessageMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let apis = self.0.all();
        let series = || {
            apis.iter().flat_map(|(id, counters)| {
                Operation::ALL.map(|operation| (id.as_str(), operation, counters))
            })
        };

        let help = "Messages of message APIs, by API, operation and outcome";
        let mut family =
            encoder.encode_descriptor(names::EDGE_MESSAGES, help, None, MetricType::Counter)?;
        for (api, operation, counters) in series() {
            for (outcome, count) in OUTCOMES.iter().zip(&counters.messages[operation as usize]) {
                let labels = [
                    ("api", api),
                    ("operation", operation.name()),
                    ("outcome", *outcome),
                ];
                family
                    .encode_family(&labels)?
                    .encode_counter::<NoLabelSet, _, u64>(&count.load(Relaxed), None)?;
            }
        }

        let help = "Payload bytes that message APIs have passed on, by API and operation";
        let mut family = encoder.encode_descriptor(
            names::EDGE_MESSAGE_BYTES,
            help,
            None,
            MetricType::Counter,
        )?;
        for (api, operation, counters) in series() {
            let bytes = counters.bytes[operation as usize].load(Relaxed);
            family
                .encode_family(&[("api", api), ("operation", operation.name())])?
                .encode_counter::<NoLabelSet, _, u64>(&bytes, None)?;
        }

        let help = "Requests to the callbacks of webhooks, by API and outcome";
        let mut family = encoder.encode_descriptor(
            names::EDGE_WEBHOOK_ATTEMPTS,
            help,
            None,
            MetricType::Counter,
        )?;
        for (api, counters) in &apis {
            for (outcome, count) in AttemptOutcome::NAMES.iter().zip(&counters.attempts) {
                family
                    .encode_family(&[("api", api.as_str()), ("outcome", *outcome)])?
                    .encode_counter::<NoLabelSet, _, u64>(&count.load(Relaxed), None)?;
            }
        }

        let help = "Subscriptions of clients to message endpoints that are open now, by API";
        let mut family = encoder.encode_descriptor(
            names::EDGE_MESSAGE_SUBSCRIBERS,
            help,
            None,
            MetricType::Gauge,
        )?;
        for (api, counters) in &apis {
            family
                .encode_family(&[("api", api.as_str())])?
                .encode_gauge(&counters.open().cast_signed())?;
        }
        Ok(())
    }
}

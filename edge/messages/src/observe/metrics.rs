//! The counters of message APIs.

use std::{
    collections::BTreeMap,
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

use super::State;
use crate::endpoint::Operation;

/// The conditions that fail on an API's messages are reported once in this time.
const CONDITIONS_INTERVAL_MS: u64 = 10_000;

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

/// The counters of one API in one direction.
#[derive(Debug, Default)]
struct OperationCounters {
    received: AtomicU64,
    settled: [AtomicU64; State::LABELS.len()],
    failed: AtomicU64,
    failed_conditions: AtomicU64,
    bytes: AtomicU64,
}

/// The counters of one API.
#[derive(Debug, Default)]
pub(crate) struct ApiCounters {
    operations: [OperationCounters; 2],
    conditions_reported_ms: AtomicU64,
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
    pub(crate) fn count_received(&self, operation: Operation) {
        self.operations[operation as usize]
            .received
            .fetch_add(1, Relaxed);
    }

    pub(crate) fn count_failed(&self, operation: Operation) {
        self.operations[operation as usize]
            .failed
            .fetch_add(1, Relaxed);
    }

    pub(crate) fn count_settled(&self, operation: Operation, state: State, bytes: usize) {
        let counters = &self.operations[operation as usize];
        counters.settled[state.index()].fetch_add(1, Relaxed);
        if state == State::Delivered {
            counters.bytes.fetch_add(bytes as u64, Relaxed);
        }
    }

    /// Returns whether these are to be reported.
    pub(crate) fn count_conditions(&self, operation: Operation, count: u64, now_ms: u64) -> bool {
        self.operations[operation as usize]
            .failed_conditions
            .fetch_add(count, Relaxed);
        let renew =
            |last_ms: u64| (now_ms.abs_diff(last_ms) >= CONDITIONS_INTERVAL_MS).then_some(now_ms);
        self.conditions_reported_ms
            .try_update(Relaxed, Relaxed, renew)
            .is_ok()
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
        encode_messages(&mut encoder, &apis)?;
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

/// The further labels and the counter of each series of a metric.
type Series<'c> = Vec<(Vec<(&'static str, &'static str)>, &'c AtomicU64)>;

fn encode_messages(
    encoder: &mut DescriptorEncoder<'_>,
    apis: &BTreeMap<String, Arc<ApiCounters>>,
) -> Result<(), Error> {
    let mut encode = |name, help, series: fn(&OperationCounters) -> Series<'_>| {
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (api, counters) in apis {
            for (operation, counters) in Operation::ALL.iter().zip(&counters.operations) {
                for (further, count) in series(counters) {
                    let labels = [
                        vec![("api", api.as_str()), ("operation", operation.name())],
                        further,
                    ]
                    .concat();
                    family
                        .encode_family(&labels)?
                        .encode_counter::<NoLabelSet, _, u64>(&count.load(Relaxed), None)?;
                }
            }
        }
        Ok(())
    };
    encode(
        names::EDGE_MESSAGES,
        "Messages of message APIs, by API, operation and outcome",
        |counters| {
            let [delivered, filtered] =
                [State::Delivered, State::Filtered].map(|state| &counters.settled[state.index()]);
            [
                ("delivered", delivered),
                ("filtered", filtered),
                ("failed", &counters.failed),
            ]
            .map(|(outcome, count)| (vec![("outcome", outcome)], count))
            .into()
        },
    )?;
    encode(
        names::EDGE_MESSAGES_RECEIVED,
        "Messages taken from clients and brokers, by API and operation",
        |counters| vec![(Vec::new(), &counters.received)],
    )?;
    encode(
        names::EDGE_MESSAGES_SETTLED,
        "Messages in their final state, by API, operation, state and reason",
        |counters| {
            let labels =
                State::LABELS.map(|(state, reason)| vec![("state", state), ("reason", reason)]);
            labels.into_iter().zip(&counters.settled).collect()
        },
    )?;
    encode(
        names::EDGE_MESSAGE_FAILED_CONDITIONS,
        "Conditions that could not be evaluated on a message, by API and operation",
        |counters| vec![(Vec::new(), &counters.failed_conditions)],
    )?;
    encode(
        names::EDGE_MESSAGE_BYTES,
        "Payload bytes that message APIs have passed on, by API and operation",
        |counters| vec![(Vec::new(), &counters.bytes)],
    )
}

//! Metrics of the analytics that an edge sends.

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
use tidegate_telemetry::names;

use crate::buffer::Buffer;

/// The fields of `Losses`.
const LOSS_KINDS: [&str; 4] = ["requests", "sampled_records", "records", "contents"];

/// The state of an outbox, for scrapes. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct AnalyticsMetrics(Arc<Values>);

#[derive(Debug, Default)]
struct Values {
    losses: [AtomicU64; LOSS_KINDS.len()],
    batches: AtomicU64,
    buffer_bytes: AtomicU64,
}

impl AnalyticsMetrics {
    pub(crate) fn update(&self, buffer: &Buffer) {
        let all = buffer.losses;
        let losses = [all.requests, all.sampled_records, all.records, all.contents];
        for (value, lost) in self.0.losses.iter().zip(losses) {
            value.store(lost, Relaxed);
        }
        self.0.buffer_bytes.store(buffer.bytes() as u64, Relaxed);
    }

    pub(crate) fn acknowledged(&self) {
        self.0.batches.fetch_add(1, Relaxed);
    }
}

impl Collector for AnalyticsMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let help = "Analytics that were sampled out or dropped, by kind";
        let name = names::EDGE_ANALYTICS_LOSSES;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for (kind, lost) in LOSS_KINDS.iter().zip(&self.0.losses) {
            family
                .encode_family(&[("kind", *kind)])?
                .encode_counter::<NoLabelSet, _, u64>(&lost.load(Relaxed), None)?;
        }
        let help = "Batches of analytics that a node has acknowledged";
        encoder
            .encode_descriptor(
                names::EDGE_ANALYTICS_BATCHES,
                help,
                None,
                MetricType::Counter,
            )?
            .encode_counter::<NoLabelSet, _, u64>(&self.0.batches.load(Relaxed), None)?;
        let help = "Bytes of analytics that wait for an acknowledgement";
        let name = names::EDGE_ANALYTICS_BUFFER_BYTES;
        encoder
            .encode_descriptor(name, help, None, MetricType::Gauge)?
            .encode_gauge(&self.0.buffer_bytes.load(Relaxed).cast_signed())
    }
}

//! Counts what is exported and what is lost, and serves the counts as metrics.

use crate::client::ExportResult;
use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, NoLabelSet},
    metrics::MetricType,
};

/// The counts of one signal, in spans, records or data points.
pub(crate) struct ExportCounts {
    signal: &'static str,
    exported: AtomicU64,
    failed: AtomicU64,
    rejected: AtomicU64,
    queue_dropped: Box<dyn Fn() -> u64 + Send + Sync>,
    is_failing: AtomicBool,
}

impl ExportCounts {
    pub(crate) fn new(
        signal: &'static str,
        queue_dropped: impl Fn() -> u64 + Send + Sync + 'static,
    ) -> Arc<Self> {
        Arc::new(Self {
            signal,
            exported: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            rejected: AtomicU64::new(0),
            queue_dropped: Box::new(queue_dropped),
            is_failing: AtomicBool::new(false),
        })
    }

    /// Counts an export of `items`. Logs only the first failure of an outage, and its end.
    pub(crate) fn record(&self, items: usize, result: ExportResult) {
        let items = items as u64;
        let result = match result {
            Ok(rejected) => {
                let rejected = rejected.min(items);
                self.exported.fetch_add(items - rejected, Ordering::Relaxed);
                self.rejected.fetch_add(rejected, Ordering::Relaxed);
                match rejected {
                    0 => Ok(()),
                    _ => Err(format!(
                        "the collector has rejected {rejected} of {items} items"
                    )),
                }
            }
            Err(error) => {
                self.failed.fetch_add(items, Ordering::Relaxed);
                Err(error)
            }
        };
        let was_failing = self.is_failing.swap(result.is_err(), Ordering::Relaxed);
        match result {
            Ok(()) if was_failing => {
                tracing::info!(signal = self.signal, "OTLP export has resumed")
            }
            Err(error) if !was_failing => {
                tracing::warn!(signal = self.signal, error, "OTLP export failed")
            }
            Ok(()) | Err(_) => {}
        }
    }
}

impl fmt::Debug for ExportCounts {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("ExportCounts")
            .field("signal", &self.signal)
            .finish_non_exhaustive()
    }
}

/// The counts of all signals under a program's metric names.
#[derive(Clone, Debug)]
pub struct ExportMetrics {
    pub(crate) exported_name: &'static str,
    pub(crate) dropped_name: &'static str,
    pub(crate) signals: Vec<Arc<ExportCounts>>,
}

impl Collector for ExportMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let help = "Spans, log records and data points that a collector accepted";
        let mut exported =
            encoder.encode_descriptor(self.exported_name, help, None, MetricType::Counter)?;
        for counts in &self.signals {
            let count = counts.exported.load(Ordering::Relaxed);
            exported
                .encode_family(&[("signal", counts.signal)])?
                .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        let help = "Spans, log records and data points that were lost";
        let mut dropped =
            encoder.encode_descriptor(self.dropped_name, help, None, MetricType::Counter)?;
        for counts in &self.signals {
            let failed = counts.failed.load(Ordering::Relaxed);
            for (reason, count) in [
                ("queue_full", (counts.queue_dropped)()),
                ("export_failed", failed),
                ("rejected", counts.rejected.load(Ordering::Relaxed)),
            ] {
                let labels = [("signal", counts.signal), ("reason", reason)];
                dropped
                    .encode_family(&labels)?
                    .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
            }
        }
        Ok(())
    }
}

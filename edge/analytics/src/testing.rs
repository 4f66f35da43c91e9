//! What a node would receive, for the tests of data planes.

use prost::Message as _;
use tidegate_edge_core::{analytics::Collector, clock::now_ms};
use tidegate_proto::analytics::v1::{LogRecord, Losses, Measures, Rollup};
use tidegate_wire::analytics::measures;

use crate::{Outbox, OutboxSettings, batch::add_losses};

/// An outbox whose batches are all acknowledged and kept.
#[derive(Debug)]
pub struct Received {
    outbox: Outbox,
    /// The rollups so far.
    pub rollups: Vec<Rollup>,
    /// The records so far.
    pub records: Vec<LogRecord>,
    /// The losses so far.
    pub losses: Losses,
}

impl Default for Received {
    fn default() -> Self {
        Self::with_rate(OutboxSettings::default().records_per_second)
    }
}

impl Received {
    /// Creates one with a rate of records.
    #[must_use]
    pub fn with_rate(records_per_second: u32) -> Self {
        let settings = OutboxSettings {
            records_per_second,
            ..OutboxSettings::default()
        };
        Self {
            outbox: Outbox::new(settings, 1),
            rollups: Vec::new(),
            records: Vec::new(),
            losses: Losses::default(),
        }
    }

    /// Returns the collector for the data plane.
    #[must_use]
    pub fn collector(&self) -> Collector {
        self.outbox.collector()
    }

    /// Receives what was collected since the last call.
    pub fn flush(&mut self) -> &Self {
        self.outbox.flush(now_ms());
        while let Some(batch) = self.outbox.next_batch(1) {
            self.outbox.acknowledge(batch.sequence);
            self.rollups.extend(batch.rollups);
            let records = batch.records.into_iter();
            self.records.extend(records.flat_map(LogRecord::decode));
            add_losses(&mut self.losses, batch.losses.unwrap_or_default());
        }
        self
    }

    /// Returns the sum of the rollups that `selects` is true for.
    pub fn sum(&self, selects: impl Fn(&Rollup) -> bool) -> Measures {
        let mut total = Measures::default();
        let selected = self.rollups.iter().filter(|rollup| selects(rollup));
        for measures in selected.filter_map(|rollup| rollup.measures.as_ref()) {
            measures::add(&mut total, measures);
        }
        total
    }

    /// Returns the sum of all rollups.
    #[must_use]
    pub fn total(&self) -> Measures {
        self.sum(|_| true)
    }
}

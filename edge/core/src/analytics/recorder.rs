//! What a data plane calls to count and log its traffic.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use super::{
    Collector, Dimensions, Meter, Record, RecordKind, collector::Shard, series::SeriesKey,
};
use crate::{access_log::AccessRecord, clock::now_ms, plan::ANONYMOUS_APPLICATION};

/// Maximum number of series per thread and drain. Further ones are [folded](Dimensions::folded).
const SERIES_MAX: usize = 4096;
/// Policies may compute an error key from the request, so its length needs a limit.
const ERROR_KEY_BYTES_MAX: usize = 256;

/// Counts for one thread. Clones share its counters; other threads may use them too, at the cost of
/// contention.
#[derive(Debug, Clone)]
pub struct Recorder(Arc<Parts>);

#[derive(Debug)]
struct Parts {
    collector: Collector,
    shard: Arc<Shard>,
}

/// How a request went.
#[derive(Debug, Clone, Copy, Default)]
pub struct Outcome {
    /// Whether it counts as an error.
    pub is_error: bool,
    /// Time to the response head; `None` for a Kafka or TCP connection.
    pub latency: Option<Duration>,
}

/// A request that was counted.
#[derive(Debug)]
pub struct Counted {
    /// Counts its bytes and messages.
    pub meter: Meter,
    outcome: Outcome,
    /// Whether it is the thread's first with these dimensions since the last drain.
    is_first: bool,
}

impl Counted {
    /// Returns its HTTP status, or 0.
    #[must_use]
    pub fn status(&self) -> u16 {
        self.meter.key().dimensions.status
    }

    /// Starts its record.
    #[must_use]
    pub fn record(&self, access: Box<AccessRecord>) -> Record {
        let latency = self.outcome.latency.unwrap_or_default();
        Record {
            kind: RecordKind::Request,
            time_ms: now_ms(),
            entrypoint: self.meter.key().dimensions.entrypoint,
            is_error: self.outcome.is_error,
            latency,
            duration: latency,
            request_bytes: access.request_content_length.unwrap_or(0),
            response_bytes: access.response_content_length.unwrap_or(0),
            attributes: Vec::new(),
            access,
        }
    }
}

impl Recorder {
    pub(super) fn new(collector: Collector, shard: Arc<Shard>) -> Self {
        Self(Arc::new(Parts { collector, shard }))
    }

    /// Counts one request, once its outcome is known.
    #[must_use]
    pub fn count(&self, dimensions: &Dimensions<&str>, outcome: Outcome, now_ms: u64) -> Counted {
        let meter = self.meter(dimensions, now_ms);
        let mut requests = meter.0.requests.lock();
        let is_first = requests.count == 0;
        requests.count += 1;
        requests.errors += u64::from(outcome.is_error);
        if let Some(latency) = outcome.latency {
            let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
            requests.add_latency(micros, (self.0.collector.0.settings.latency_bin)(micros));
        }
        drop(requests);
        Counted {
            meter,
            outcome,
            is_first,
        }
    }

    /// Returns a meter without counting a request.
    #[must_use]
    #[inline]
    pub fn meter(&self, dimensions: &Dimensions<&str>, now_ms: u64) -> Meter {
        let mut key = SeriesKey {
            time_ms: self.0.collector.interval_start(now_ms),
            dimensions: *dimensions,
        };
        if dimensions.application == ANONYMOUS_APPLICATION {
            key.dimensions.application = "";
        }
        let error_key = dimensions.error_key;
        key.dimensions.error_key = &error_key[..error_key.floor_char_boundary(ERROR_KEY_BYTES_MAX)];
        let mut series = self.0.shard.series.lock();
        if let Some(meter) = series.get(&key) {
            return meter.clone();
        }
        if series.len() >= SERIES_MAX {
            key.dimensions = key.dimensions.folded();
            if let Some(meter) = series.get(&key) {
                return meter.clone();
            }
        }
        let meter = Meter::new(key);
        series.insert(meter.clone());
        meter
    }

    /// Whether the edge sends any records.
    #[must_use]
    pub fn logs(&self) -> bool {
        self.0.collector.0.settings.records_per_second > 0
    }

    /// Decides whether a request gets a record. The first of its dimensions is preferred, so that a
    /// busy API does not crowd out a quiet one.
    #[must_use]
    #[inline]
    pub fn samples(&self, counted: &Counted, has_content: bool, now_ms: u64) -> bool {
        let shared = &self.0.collector.0;
        let budget = match (counted.outcome.is_error, has_content) {
            (true, _) => &shared.errors,
            (false, true) => &shared.with_content,
            (false, false) => &shared.ordinary,
        };
        self.count_unless(budget.take(now_ms, counted.is_first))
    }

    /// Decides whether a message that its API has sampled gets a record.
    #[must_use]
    pub fn samples_message(&self, now_ms: u64) -> bool {
        self.count_unless(self.0.collector.0.with_content.take(now_ms, false))
    }

    #[inline]
    fn count_unless(&self, is_sampled: bool) -> bool {
        if !is_sampled {
            self.0.shard.sampled_records.fetch_add(1, Relaxed);
        }
        is_sampled
    }

    /// Queues a record for the next drain.
    pub fn log(&self, mut record: Record) {
        let application = &mut record.access.application_id;
        application.take_if(|id| &**id == ANONYMOUS_APPLICATION);
        self.0.collector.enqueue(record);
    }

    /// Counts the end of a Kafka or TCP connection, and logs it if it is sampled.
    pub fn close(&self, counted: &Counted, duration: Duration, access: &AccessRecord) {
        counted.meter.close(duration);
        if self.samples(counted, false, now_ms()) {
            let mut record = counted.record(Box::new(access.clone()));
            record.duration = duration;
            self.log(record);
        }
    }
}

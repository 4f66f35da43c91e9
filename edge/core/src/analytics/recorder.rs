//! What a data plane calls to count and log its traffic.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use tidegate_fair_share::Owner;

use super::{
    Collector, Dimensions, Meter, Record, RecordKind,
    collector::{SeriesTable, Shard},
    series::SeriesKey,
};
use crate::{
    access_log::AccessRecord, clock::now_ms, outcome::Outcome, plan::ANONYMOUS_APPLICATION,
};

/// Maximum number of series per thread and drain. Those beyond an API's share are [folded](Dimensions::folded).
const SERIES_MAX: usize = 4096;
/// Policies may compute an error key from the request, so its length needs a limit.
const ERROR_KEY_BYTES_MAX: usize = 256;
/// Stands for the plan of a CORS preflight, which has none.
const PREFLIGHT_PLAN: &str = "1";

/// Counts for one thread. Clones share its counters; other threads may use them too, at the cost of
/// contention.
#[derive(Debug, Clone)]
pub struct Recorder(Arc<Parts>);

#[derive(Debug)]
struct Parts {
    collector: Collector,
    shard: Arc<Shard>,
}

/// A request that was counted.
#[derive(Debug)]
pub struct Counted {
    /// Counts its bytes and messages.
    pub meter: Meter,
    outcome: Outcome,
    /// Time to the response head; `None` for a Kafka or TCP connection.
    latency: Option<Duration>,
    /// Whether it is the thread's first with these dimensions since the last drain.
    is_first: bool,
}

impl Counted {
    /// Returns what it was counted under.
    #[must_use]
    pub fn dimensions(&self) -> Dimensions<&str> {
        self.meter.key().dimensions
    }

    /// Notes that its failure is temporary. Only a rejection needs that, to be told from the fault of a client.
    pub fn mark_temporary(&self) {
        if self.outcome == Outcome::Rejected {
            self.meter.0.requests.lock().temporarily_rejected += 1;
        }
    }

    /// Starts its record.
    #[must_use]
    pub fn record(&self, access: Box<AccessRecord>) -> Record {
        let latency = self.latency.unwrap_or_default();
        Record {
            kind: RecordKind::Request,
            time_ms: now_ms(),
            entrypoint: self.meter.key().dimensions.entrypoint,
            is_error: self.outcome == Outcome::Failed,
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

    /// Counts one request, with the time to its response head. If it is a success so far, [`Self::end`] may change that.
    #[must_use]
    pub fn count(
        &self,
        dimensions: &Dimensions<&str>,
        outcome: Outcome,
        latency: Option<Duration>,
        now_ms: u64,
    ) -> Counted {
        let meter = self.meter(dimensions, now_ms);
        let mut requests = meter.0.requests.lock();
        let is_first = requests.count == 0;
        requests.count += 1;
        requests.add_outcome(outcome);
        if let Some(latency) = latency {
            let micros = u64::try_from(latency.as_micros()).unwrap_or(u64::MAX);
            requests.add_latency(micros, (self.0.collector.0.settings.latency_bin)(micros));
        }
        drop(requests);
        Counted {
            meter,
            outcome,
            latency,
            is_first,
        }
    }

    /// Counts the outcome of a stream or connection that was a success when it was counted. Returns whether it has failed now.
    pub fn end(&self, counted: &mut Counted, outcome: Outcome, error_key: &str) -> bool {
        if counted.outcome != Outcome::Success || outcome == Outcome::Success {
            return false;
        }
        counted.outcome = outcome;
        let dimensions = Dimensions {
            error_key,
            ..counted.dimensions()
        };
        self.meter(&dimensions, now_ms())
            .0
            .requests
            .lock()
            .add_outcome(outcome);
        outcome == Outcome::Failed
    }

    /// Counts an error that is not the outcome of a request, such as a dropped message.
    pub fn count_error(&self, dimensions: &Dimensions<&str>) {
        self.meter(dimensions, now_ms())
            .0
            .requests
            .lock()
            .add_outcome(Outcome::Failed);
    }

    /// Returns the meter with the dimensions of `meter` and an error key.
    #[must_use]
    pub fn error_meter(&self, meter: &Meter, error_key: &str) -> Meter {
        self.meter(
            &Dimensions {
                error_key,
                ..meter.key().dimensions
            },
            now_ms(),
        )
    }

    /// Decides whether such an error gets a record.
    #[must_use]
    pub fn samples_error(&self, api: &str) -> bool {
        self.count_unless(self.0.collector.0.errors.take(now_ms(), Some(api)))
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
            if dimensions.plan == PREFLIGHT_PLAN {
                key.dimensions.plan = "";
            }
        }
        let error_key = dimensions.error_key;
        key.dimensions.error_key = &error_key[..error_key.floor_char_boundary(ERROR_KEY_BYTES_MAX)];
        let SeriesTable { series, shares } = &mut *self.0.shard.series.lock();
        if let Some(meter) = series.get(&key) {
            return meter.clone();
        }
        if !shares.admit(Owner::of(dimensions.api), 1, series.len(), SERIES_MAX) {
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
        let budget = match (counted.outcome == Outcome::Failed, has_content) {
            (true, _) => &shared.errors,
            (false, true) => &shared.with_content,
            (false, false) => &shared.ordinary,
        };
        self.count_unless(budget.take(now_ms, counted.is_first.then(|| counted.dimensions().api)))
    }

    /// Decides again for a request that got no record at its response head, and has failed since.
    #[must_use]
    pub fn samples_late_failure(&self) -> bool {
        let is_sampled = self.0.collector.0.errors.take(now_ms(), None);
        let left_out = &self.0.shard.sampled_records;
        // It is 0 if a drain has already reported the record as left out.
        let _ = left_out.try_update(Relaxed, Relaxed, |count| {
            count.checked_sub(is_sampled.into())
        });
        is_sampled
    }

    /// Decides whether a message that its API has sampled gets a record.
    #[must_use]
    pub fn samples_message(&self, api: &str, now_ms: u64) -> bool {
        self.count_unless(self.0.collector.0.with_content.take(now_ms, Some(api)))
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
        if application
            .take_if(|id| &**id == ANONYMOUS_APPLICATION)
            .is_some()
        {
            record.access.plan_id.take_if(|id| &**id == PREFLIGHT_PLAN);
        }
        self.0.collector.enqueue(record);
    }

    /// Counts the end of a Kafka or TCP connection, and logs it if it is sampled.
    pub fn close(&self, mut counted: Counted, duration: Duration, access: &AccessRecord) {
        let error_key = access.error_key.as_deref().unwrap_or_default();
        self.end(&mut counted, access.outcome.unwrap_or_default(), error_key);
        counted.meter.close(duration);
        if self.samples(&counted, false, now_ms()) {
            let mut record = counted.record(Box::new(access.clone()));
            record.duration = duration;
            self.log(record);
        }
    }
}

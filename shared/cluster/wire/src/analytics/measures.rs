//! Arithmetic on [`Measures`]. Sums saturate, because their terms come from other processes.

use std::ops::Range;

use tidegate_proto::analytics::v1::Measures;

use super::{histogram, kafka};

/// The names of the plain sums, in the order of [`sums`].
pub const SUM_NAMES: [&str; KAFKA_SUMS.end] = [
    "requests",
    "errors",
    "request_bytes",
    "response_bytes",
    "messages_published",
    "messages_delivered",
    "latency_count",
    "latency_us",
    "connection_count",
    "connection_ms",
    "rejected",
    "client_errors",
    "abandoned",
    "messages_received",
    "messages_filtered",
    "messages_dead_lettered",
    "messages_returned",
    "messages_dropped",
    "input_tokens",
    "output_tokens",
    "cost_nanos",
    "first_token_count",
    "first_token_us",
    "unmetered_calls",
    "kafka_produce_requests",
    "kafka_produce_errors",
    "kafka_produce_rejected",
    "kafka_produce_client_errors",
    "kafka_produce_abandoned",
    "kafka_fetch_requests",
    "kafka_fetch_errors",
    "kafka_fetch_rejected",
    "kafka_fetch_client_errors",
    "kafka_fetch_abandoned",
    "kafka_records_passed",
    "kafka_records_changed",
    "kafka_records_filtered",
    "kafka_records_rejected",
    "kafka_records_unreadable",
];

/// The positions in [`SUM_NAMES`] of the sums that only LLM APIs have.
pub const LLM_SUMS: Range<usize> = 18..24;
/// The positions of the sums that only Kafka APIs have.
pub const KAFKA_SUMS: Range<usize> = LLM_SUMS.end..LLM_SUMS.end + kafka::SUMS;

/// Returns whether any sum is set that only LLM APIs have.
#[must_use]
pub fn has_llm_usage(measures: &Measures) -> bool {
    sums(measures)[LLM_SUMS].iter().any(|sum| *sum > 0)
}

/// Returns every field but the histogram.
#[must_use]
pub fn sums(measures: &Measures) -> [u64; SUM_NAMES.len()] {
    let mut all = [0; SUM_NAMES.len()];
    all[..KAFKA_SUMS.start].copy_from_slice(&[
        measures.requests,
        measures.errors,
        measures.request_bytes,
        measures.response_bytes,
        measures.messages_published,
        measures.messages_delivered,
        measures.latency_count,
        measures.latency_us,
        measures.connection_count,
        measures.connection_ms,
        measures.rejected,
        measures.client_errors,
        measures.abandoned,
        measures.messages_received,
        measures.messages_filtered,
        measures.messages_dead_lettered,
        measures.messages_returned,
        measures.messages_dropped,
        measures.input_tokens,
        measures.output_tokens,
        measures.cost_nanos,
        measures.first_token_count,
        measures.first_token_us,
        measures.unmetered_calls,
    ]);
    if let Some(counts) = measures.kafka {
        all[KAFKA_SUMS].copy_from_slice(&kafka::sums(counts));
    }
    all
}

/// Adds values in the order of [`sums`].
pub fn add_sums(total: &mut Measures, values: [u64; SUM_NAMES.len()]) {
    let fields = [
        &mut total.requests,
        &mut total.errors,
        &mut total.request_bytes,
        &mut total.response_bytes,
        &mut total.messages_published,
        &mut total.messages_delivered,
        &mut total.latency_count,
        &mut total.latency_us,
        &mut total.connection_count,
        &mut total.connection_ms,
        &mut total.rejected,
        &mut total.client_errors,
        &mut total.abandoned,
        &mut total.messages_received,
        &mut total.messages_filtered,
        &mut total.messages_dead_lettered,
        &mut total.messages_returned,
        &mut total.messages_dropped,
        &mut total.input_tokens,
        &mut total.output_tokens,
        &mut total.cost_nanos,
        &mut total.first_token_count,
        &mut total.first_token_us,
        &mut total.unmetered_calls,
    ];
    for (field, value) in fields.into_iter().zip(values) {
        *field = field.saturating_add(value);
    }
    if values[KAFKA_SUMS].iter().any(|value| *value > 0) {
        kafka::add_sums(total.kafka.get_or_insert_default(), &values[KAFKA_SUMS]);
    }
}

/// Adds `count` latencies to one bin of the histogram, and to no sum.
pub fn add_to_bin(total: &mut Measures, bin: u32, count: u64) {
    match total.latency_bins.binary_search(&bin) {
        Ok(index) => {
            if let Some(sum) = total.latency_bin_counts.get_mut(index) {
                *sum = sum.saturating_add(count);
            }
        }
        Err(index) => {
            total.latency_bins.insert(index, bin);
            let counts = &mut total.latency_bin_counts;
            counts.insert(index.min(counts.len()), count);
        }
    }
}

/// Returns the bins of the histogram that are in use, with their counts.
pub fn bins(measures: &Measures) -> impl Iterator<Item = (u32, u64)> {
    let counts = measures.latency_bin_counts.iter().copied();
    let bins = measures.latency_bins.iter().copied().zip(counts);
    bins.filter(|(bin, _)| (*bin as usize) < histogram::BINS)
}

/// Adds `other` to `total`.
pub fn add(total: &mut Measures, other: &Measures) {
    add_sums(total, sums(other));
    for (bin, count) in bins(other) {
        add_to_bin(total, bin, count);
    }
}

/// Adds one latency.
pub fn add_latency(total: &mut Measures, micros: u64) {
    total.latency_count = total.latency_count.saturating_add(1);
    total.latency_us = total.latency_us.saturating_add(micros);
    add_to_bin(total, histogram::bin(micros), 1);
}

/// Returns the latency in microseconds that `percent` of all do not exceed; `None` without a
/// histogram. 0 gives the minimum.
#[must_use]
pub fn percentile(measures: &Measures, percent: u8) -> Option<f64> {
    let total: u128 = bins(measures).map(|(_, count)| u128::from(count)).sum();
    let rank = (total * u128::from(percent)).div_ceil(100).max(1);
    let mut seen = 0;
    let (bin, _) = bins(measures).find(|(_, count)| {
        seen += u128::from(*count);
        seen >= rank
    })?;
    Some(histogram::midpoint(bin))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(latencies: impl IntoIterator<Item = u64>) -> Measures {
        let mut measures = Measures::default();
        for micros in latencies {
            add_latency(&mut measures, micros);
        }
        measures
    }

    #[test]
    fn merged_histogram_equals_that_of_all_latencies() {
        let mut merged = of((1..=900).rev());
        add(&mut merged, &of(901..=1000));
        assert_eq!(merged, of(1..=1000));
        for (percent, exact) in [(0, 1.0), (50, 500.0), (99, 990.0), (100, 1000.0)] {
            let found = percentile(&merged, percent).unwrap();
            assert!((found - exact).abs() <= exact * 0.032, "{percent}: {found}");
        }
    }

    #[test]
    fn malformed_histogram_adds_only_its_valid_bins() {
        let malformed = Measures {
            latency_bins: vec![9, u32::MAX, 3, 4],
            latency_bin_counts: vec![1, 1, 1],
            ..Measures::default()
        };
        let mut total = Measures::default();
        assert_eq!(percentile(&total, 50), None);
        add(&mut total, &malformed);
        assert_eq!(bins(&total).collect::<Vec<_>>(), [(3, 1), (9, 1)]);
    }
}

//! Metrics of this edge's shared limits.

use std::{fmt::Error, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, NoLabelSet},
    metrics::MetricType,
};
use tidegate_telemetry::names;

use super::{SharedCounters, outcomes::Outcome};

/// Counters reported in addition to a request's outcome.
const EXTRA_COUNTERS: [(&str, &str, Outcome); 2] = [
    (
        names::EDGE_QUOTA_WAITS,
        "Requests that waited for an owner",
        Outcome::Waited,
    ),
    (
        names::EDGE_QUOTA_OVERFLOW,
        "Requests whose counter did not fit in the table",
        Outcome::Overflow,
    ),
];

/// Reads the shared counters at every scrape.
#[derive(Debug)]
pub(crate) struct QuotaMetrics(Arc<SharedCounters>);

impl QuotaMetrics {
    pub(crate) fn new(counters: Arc<SharedCounters>) -> Self {
        Self(counters)
    }
}

impl Collector for QuotaMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let counters = &self.0;
        let mut requests = encoder.encode_descriptor(
            names::EDGE_QUOTA_REQUESTS,
            "Requests checked against a shared limit",
            None,
            MetricType::Counter,
        )?;
        for (outcome, name) in Outcome::DECISIONS {
            requests
                .encode_family(&[("outcome", name)])?
                .encode_counter::<NoLabelSet, _, u64>(&counters.outcomes.total(outcome), None)?;
        }
        for (name, help, outcome) in EXTRA_COUNTERS {
            let total = counters.outcomes.total(outcome);
            encoder
                .encode_descriptor(name, help, None, MetricType::Counter)?
                .encode_counter::<NoLabelSet, _, u64>(&total, None)?;
        }
        let moved = counters.tokens.transfers();
        let mut tokens = encoder.encode_descriptor(
            names::EDGE_QUOTA_TOKENS,
            "Tokens granted and returned",
            None,
            MetricType::Counter,
        )?;
        for (direction, count) in [("granted", moved.granted), ("returned", moved.returned)] {
            tokens
                .encode_family(&[("direction", direction)])?
                .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        encoder
            .encode_descriptor(
                names::EDGE_QUOTA_COUNTERS,
                "Counters in use",
                None,
                MetricType::Gauge,
            )?
            .encode_gauge(&i64::try_from(counters.tokens.counters()).unwrap_or(i64::MAX))?;
        let owners = counters.owners();
        let mut reached = encoder.encode_descriptor(
            names::EDGE_QUOTA_OWNER_UP,
            "1 while an owner can be reached",
            None,
            MetricType::Gauge,
        )?;
        for owner in &owners {
            reached
                .encode_family(&[("node", owner.node)])?
                .encode_gauge(&i64::from(owner.is_connected))?;
        }
        let mut ages = encoder.encode_descriptor(
            names::EDGE_QUOTA_RESPONSE_AGE,
            "Time since an owner last responded",
            None,
            MetricType::Gauge,
        )?;
        for owner in &owners {
            ages.encode_family(&[("node", owner.node)])?
                .encode_gauge(&owner.response_age.as_secs_f64())?;
        }
        Ok(())
    }
}

//! Discovery status and metrics for operators.

use std::{fmt::Error, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet},
    metrics::{MetricType, gauge::ConstGauge},
};
use tidegate_telemetry::names;

use crate::{
    discovery::{DiscoveredGroup, DiscoveryReport, DiscoveryStatus},
    watch::WatchSource,
};

/// Returns a report for each discovered group of the active configuration.
#[must_use]
pub fn report(plane: &dyn WatchSource) -> Vec<DiscoveryReport> {
    let groups = plane.discovered();
    groups.iter().map(DiscoveredGroup::report).collect()
}

/// Discovery as metrics.
#[derive(Debug)]
pub struct DiscoveryMetrics {
    planes: Vec<Arc<dyn WatchSource>>,
}

impl DiscoveryMetrics {
    /// Reads the active configurations at every scrape.
    #[must_use]
    pub fn new(planes: Vec<Arc<dyn WatchSource>>) -> Self {
        Self { planes }
    }
}

impl Collector for DiscoveryMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let planes = self.planes.iter();
        let reports: Vec<DiscoveryReport> = planes.flat_map(|plane| report(&**plane)).collect();
        if reports.is_empty() {
            return Ok(());
        }
        gauge(
            &mut encoder,
            names::EDGE_DISCOVERY_ENDPOINTS,
            "Endpoints discovered for a group",
            &reports,
            |report| i64::try_from(report.instances.len()).unwrap_or(i64::MAX),
        )?;
        gauge(
            &mut encoder,
            names::EDGE_DISCOVERY_UP,
            "1 while the discovery source of a group is responding",
            &reports,
            |report| i64::from(report.status == DiscoveryStatus::Current),
        )?;
        let help = "Failed discovery queries, by group";
        let name = names::EDGE_DISCOVERY_FAILURES;
        let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
        for report in &reports {
            family
                .encode_family(&labels(report))?
                .encode_counter::<NoLabelSet, _, u64>(&report.failures, None)?;
        }
        Ok(())
    }
}

fn gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    reports: &[DiscoveryReport],
    value: impl Fn(&DiscoveryReport) -> i64,
) -> Result<(), Error> {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Gauge)?;
    for report in reports {
        let labels = labels(report);
        ConstGauge::new(value(report)).encode(family.encode_family(&labels)?)?;
    }
    Ok(())
}

fn labels(report: &DiscoveryReport) -> [(&'static str, &str); 3] {
    [
        ("api", report.api.as_str()),
        ("group", report.group.as_str()),
        ("source", report.source),
    ]
}

//! Discovery status and metrics for operators.

use std::{fmt::Error, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet},
    metrics::{MetricType, gauge::ConstGauge},
};
use tidegate_telemetry::names;

use super::{DiscoveredGroup, DiscoveryStatus};
use crate::watch::WatchSource;

/// One discovered group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveryReport {
    /// ID of its API.
    pub api: String,
    /// Its name.
    pub group: String,
    /// Kind of its source: `consul`, `kubernetes` or `dns`.
    pub source: &'static str,
    /// Status of its source.
    pub status: DiscoveryStatus,
    /// Error of the last query; empty if it succeeded.
    pub cause: String,
    /// Number of successful queries.
    pub responses: u64,
    /// Number of failed queries.
    pub failures: u64,
    /// The discovered endpoints.
    pub instances: Vec<InstanceReport>,
}

/// A discovered endpoint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InstanceReport {
    /// Its name among the endpoints of the group.
    pub name: String,
    /// Its host and port.
    pub address: String,
    /// Its share of requests.
    pub weight: u32,
    /// 0 for a primary one.
    pub priority: u16,
    /// Its tenant, if it has one.
    pub tenant: Option<String>,
    /// Tags from the source.
    pub tags: Vec<String>,
}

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
            names::EDGE_DISCOVERY_CURRENT,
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

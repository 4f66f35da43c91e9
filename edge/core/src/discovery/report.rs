//! What operators see of discovery.

use std::{fmt::Error, sync::Arc};

use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, EncodeMetric as _, NoLabelSet},
    metrics::{MetricType, gauge::ConstGauge},
};
use tidegate_telemetry::names;

use super::{DiscoveredGroup, DiscoveryStatus};
use crate::watch::Watched;

/// One discovered group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiscoveryReport {
    /// Id of its API.
    pub api: String,
    /// Its name.
    pub group: String,
    /// Kind of its source: `consul`, `kubernetes` or `dns`.
    pub source: &'static str,
    /// How well it is known.
    pub status: DiscoveryStatus,
    /// Why the source failed last time; empty if it did not.
    pub cause: String,
    /// Answers of the source so far.
    pub answers: u64,
    /// Its failures so far.
    pub failures: u64,
    /// What was found.
    pub instances: Vec<InstanceReport>,
}

/// One endpoint that was found.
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
    /// What its source says about it.
    pub tags: Vec<String>,
}

/// What is known of the discovered groups of the active configuration.
#[must_use]
pub fn report(side: &dyn Watched) -> Vec<DiscoveryReport> {
    let groups = side.discovered();
    groups.iter().map(DiscoveredGroup::report).collect()
}

/// Discovery as metrics.
#[derive(Debug)]
pub struct DiscoveryMetrics {
    sides: Vec<Arc<dyn Watched>>,
}

impl DiscoveryMetrics {
    /// Reads the active configurations at every scrape.
    #[must_use]
    pub fn new(sides: Vec<Arc<dyn Watched>>) -> Self {
        Self { sides }
    }
}

impl Collector for DiscoveryMetrics {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let sides = self.sides.iter();
        let reports: Vec<DiscoveryReport> = sides.flat_map(|side| report(&**side)).collect();
        if reports.is_empty() {
            return Ok(());
        }
        gauge(
            &mut encoder,
            names::EDGE_DISCOVERY_ENDPOINTS,
            "Endpoints found for a group",
            &reports,
            |report| i64::try_from(report.instances.len()).unwrap_or(i64::MAX),
        )?;
        gauge(
            &mut encoder,
            names::EDGE_DISCOVERY_CURRENT,
            "1 while the source of a group's endpoints answers",
            &reports,
            |report| i64::from(report.status == DiscoveryStatus::Current),
        )?;
        let help = "Failures of the sources of endpoints, by group";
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

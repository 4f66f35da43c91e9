//! Metrics of the control side of an edge, next to those of its data plane.

use std::{fmt::Error, sync::Arc};

use bytes::Bytes;
use http::{Response, StatusCode};
use http_body_util::Full;
use prometheus_client::{
    collector::Collector,
    encoding::{DescriptorEncoder, NoLabelSet, text::encode},
    metrics::MetricType,
    registry::Registry,
};
use tidegate_edge_core::watch::{DiscoveryMetrics, HealthMetrics};
use tidegate_sync::edge::AlarmCode;
use tidegate_telemetry::names;

use super::routes::with_type;
use crate::{
    data_planes::DataPlanes,
    node_state::NodeState,
    quota::{QuotaMetrics, SharedCounters},
};

/// Content type of the OpenMetrics text format, which Prometheus reads.
const CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// All metrics of this edge.
pub(crate) fn registry(
    state: Arc<NodeState>,
    planes: &DataPlanes,
    counters: Option<Arc<SharedCounters>>,
) -> Registry {
    let mut registry = Registry::default();
    for plane in planes.iter() {
        plane.register_metrics(&mut registry);
    }
    registry.register_collector(Box::new(HealthMetrics::new(planes.watched())));
    registry.register_collector(Box::new(DiscoveryMetrics::new(planes.watched())));
    registry.register_collector(Box::new(ApiNames(Arc::clone(&state))));
    registry.register_collector(Box::new(ControlSide { state }));
    if let Some(counters) = counters {
        registry.register_collector(Box::new(QuotaMetrics::new(counters)));
    }
    registry
}

pub(super) fn respond(registry: &Registry) -> Response<Full<Bytes>> {
    let mut text = String::new();
    match encode(&mut text, registry) {
        Ok(()) => with_type(StatusCode::OK, CONTENT_TYPE, text),
        Err(_full) => with_type(
            StatusCode::INTERNAL_SERVER_ERROR,
            "text/plain",
            String::new(),
        ),
    }
}

/// Gives the IDs in the label `api` of other metrics their names.
#[derive(Debug)]
struct ApiNames(Arc<NodeState>);

impl Collector for ApiNames {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        // Copied, because an activation waits for the lock.
        let apis: Vec<_> = self.0.apis().values().cloned().collect();
        let help = "1 for each deployed API, with its name";
        let mut family =
            encoder.encode_descriptor(names::EDGE_API_INFO, help, None, MetricType::Gauge)?;
        for api in apis {
            let labels = [("api", api.id.as_str()), ("name", api.name.as_str())];
            family.encode_family(&labels)?.encode_gauge(&1_i64)?;
        }
        Ok(())
    }
}

/// Reads the shared state at every scrape.
#[derive(Debug)]
struct ControlSide {
    state: Arc<NodeState>,
}

impl Collector for ControlSide {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> Result<(), Error> {
        let active = self.state.active();
        let revision = active.as_ref().map_or(0, |active| active.position.revision);
        let rejected = active.as_ref().map_or(0, |active| active.rejected as u64);
        gauge(
            &mut encoder,
            names::EDGE_SNAPSHOT_REVISION,
            "Revision of the active configuration",
            revision,
        )?;
        gauge(
            &mut encoder,
            names::EDGE_SYNC_OBJECTS_REFUSED,
            "Objects of the active configuration that could not be used",
            rejected,
        )?;
        gauge(
            &mut encoder,
            names::EDGE_SYNC_CONNECTED,
            "1 while the stream to the control plane is up",
            u64::from(self.state.is_connected()),
        )?;
        gauge(
            &mut encoder,
            names::EDGE_CERTIFICATE_EXPIRY,
            "Expiry of this edge's client certificate, in Unix seconds",
            u64::try_from(self.state.certificate_expiry()).unwrap_or_default(),
        )?;
        let mut expiries = encoder.encode_descriptor(
            names::EDGE_LISTENER_CERTIFICATE_EXPIRY,
            "Expiry of each certificate of the listeners, in Unix seconds",
            None,
            MetricType::Gauge,
        )?;
        let of_gateways = self.state.gateway_certificates.load_full();
        let own = self.state.certificate_expiries();
        for expiry in own.iter().chain(of_gateways.iter()) {
            expiries
                .encode_family(&[("certificate", expiry.source.as_str())])?
                .encode_gauge(&(expiry.ends_ms / 1000))?;
        }
        let mut full = encoder.encode_descriptor(
            names::EDGE_SYNC_FULL,
            "Full transfers received, by reason",
            None,
            MetricType::Counter,
        )?;
        for (reason, count) in self.state.full_transfers() {
            full.encode_family(&[("reason", reason)])?
                .encode_counter::<NoLabelSet, _, u64>(&count, None)?;
        }
        by_code(
            &mut encoder,
            names::EDGE_ALARMS,
            "Alarms raised, by code",
            |code| self.state.alarms().get(code).copied().unwrap_or_default(),
        )?;
        by_code(
            &mut encoder,
            names::EDGE_SYNC_REJECTIONS,
            "Views rejected entirely",
            |code| {
                self.state
                    .rejections()
                    .get(code)
                    .copied()
                    .unwrap_or_default()
            },
        )
    }
}

fn gauge(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    value: u64,
) -> Result<(), Error> {
    let value = i64::try_from(value).unwrap_or(i64::MAX);
    encoder
        .encode_descriptor(name, help, None, MetricType::Gauge)?
        .encode_gauge(&value)
}

/// Emits every code from the start, so that a rate is defined before the first alarm.
fn by_code(
    encoder: &mut DescriptorEncoder<'_>,
    name: &str,
    help: &str,
    count: impl Fn(&str) -> u64,
) -> Result<(), Error> {
    let mut family = encoder.encode_descriptor(name, help, None, MetricType::Counter)?;
    for code in AlarmCode::ALL {
        family
            .encode_family(&[("code", code.as_str())])?
            .encode_counter::<NoLabelSet, _, u64>(&count(code.as_str()), None)?;
    }
    Ok(())
}

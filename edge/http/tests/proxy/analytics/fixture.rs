//! An edge that collects analytics and has no access log.

use serde_json::Value;
use tidegate_edge_analytics::testing::Received;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{object, snapshot};
use tidegate_model::ConfigSnapshot;
use tidegate_testkit::{HANG_TIMEOUT, eventually};

use crate::edge::Edge;

pub fn settings(received: &Received) -> WorkerSettings {
    let mut settings = WorkerSettings::default();
    settings.forwarding.trusted = "127.0.0.1".parse().unwrap();
    settings.services.analytics = Some(received.collector());
    settings
}

pub fn start(configuration: &ConfigSnapshot) -> (Edge, Received) {
    let received = Received::default();
    (
        Edge::with(configuration, settings(&received), None),
        received,
    )
}

pub fn serving(definition: Value) -> (Edge, Received) {
    start(&snapshot(1, vec![object(definition)], Vec::new()))
}

#[track_caller]
pub fn until(received: &mut Received, holds: impl Fn(&Received) -> bool) {
    let waited = eventually("analytics", HANG_TIMEOUT, || Ok(holds(received.flush())));
    assert!(waited.is_ok(), "{received:#?}");
}

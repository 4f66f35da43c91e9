//! Definitions, traffic and waits that the discovery tests share.

use std::{
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::api;
use tidegate_testkit::TEST_TIMEOUT;

use crate::{client::get, edge::Edge};

/// API `a` on `/a` without endpoints of its own, whose endpoints `kind` finds.
pub(super) fn discovered(kind: &str, configuration: &Value) -> Value {
    let mut api = api("a", "/a", &[]);
    api["endpointGroups"][0]["services"] =
        json!({"discovery": {"type": kind, "enabled": true, "configuration": configuration}});
    api
}

/// Returns the metrics line with the number of discovered endpoints.
pub(super) fn endpoints_metric(source: &str, count: usize) -> String {
    let labels = format!("api=\"a\",group=\"default\",source=\"{source}\"");
    format!("tidegate_edge_discovery_endpoints{{{labels}}} {count}")
}

/// Returns the metrics line that reports whether the source is responding.
pub(super) fn current_metric(source: &str, value: u8) -> String {
    let labels = format!("api=\"a\",group=\"default\",source=\"{source}\"");
    format!("tidegate_edge_discovery_up{{{labels}}} {value}")
}

/// Requests one after the other until it is stopped.
pub(super) struct Traffic {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<u16>>,
}

impl Traffic {
    pub(super) fn start(address: SocketAddr) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let stopped = Arc::clone(&stop);
        let thread = thread::spawn(move || {
            let mut statuses = Vec::new();
            while !stopped.load(Ordering::Relaxed) {
                statuses.push(get(address, "/a", &[]).status);
                thread::sleep(Duration::from_millis(2));
            }
            statuses
        });
        Self { stop, thread }
    }

    /// Asserts that every request reached an endpoint.
    pub(super) fn stop(self) {
        self.stop.store(true, Ordering::Relaxed);
        let statuses = self.thread.join().unwrap();
        let failed: Vec<&u16> = statuses.iter().filter(|status| **status != 200).collect();
        assert!(failed.is_empty() && !statuses.is_empty(), "{failed:?}");
    }
}

/// Waits until a scrape has `line`.
pub(super) fn wait_for(edge: &Edge, line: &str) {
    wait_until(line, || edge.scrape().lines().any(|found| found == line));
}

pub(super) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    while !holds() {
        assert!(Instant::now() < deadline, "{what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Returns the name of the upstream that serves a request.
pub(super) fn serving_upstream(edge: &Edge) -> Option<String> {
    let response = get(edge.address, "/a", &[]);
    response.header("x-upstream").map(str::to_owned)
}

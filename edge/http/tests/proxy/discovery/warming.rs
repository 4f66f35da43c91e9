//! What waits for the first query of a source, and for how long.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use serde_json::json;
use tidegate_edge_core::watch::{
    EndpointWatcher, InitialDiscovery, WatchSource as _, discovery_report::report,
};
use tidegate_edge_http::{LiveConfig, compile::compile};
use tidegate_edge_testkit::definition::{api, object, snapshot};

use super::{
    fake_server::serve,
    kubernetes::Cluster,
    support::{discovered, wait_until},
};
use crate::{
    client::get,
    edge::{Edge, node},
    upstream::Upstream,
};

fn readiness(edge: &Edge) -> InitialDiscovery {
    let readiness = InitialDiscovery::default();
    readiness.track(|| vec![Arc::clone(&edge.live) as Arc<_>]);
    readiness
}

#[test]
fn readiness_waits_for_a_successful_query() {
    let cluster = Cluster::start();
    let token = std::fs::read(cluster.token_file()).unwrap();
    std::fs::write(cluster.token_file(), "wrong").unwrap();
    let edge = Edge::serving(vec![cluster.api()]);
    let (readiness, now) = (readiness(&edge), Instant::now());
    wait_until("it fails", || report(&*edge.live)[0].failures > 0);
    assert!(!readiness.is_complete(now));
    std::fs::write(cluster.token_file(), token).unwrap();
    wait_until("it is ready", || readiness.is_complete(now));
}

#[test]
fn a_silent_source_is_reported_and_blocks_nothing_for_ever() {
    let (other, silent) = (Upstream::echo("other"), serve(None, |_, _| true));
    let configuration = json!({"url": format!("http://{silent}"), "service": "web"});
    let edge = Edge::serving(vec![
        discovered("consul-service-discovery", &configuration),
        api("b", "/b", &[&other.url()]),
    ]);
    assert_eq!(get(edge.address, "/b", &[]).status, 200);
    assert_eq!(get(edge.address, "/a", &[]).status, 503);
    wait_until("it is reported", || {
        report(&*edge.live)[0].cause.contains("timed out")
    });
    let (readiness, now) = (readiness(&edge), Instant::now());
    assert!(!readiness.is_complete(now));
    assert!(readiness.is_complete(now + Duration::from_secs(15)));
}

#[test]
fn a_configuration_that_the_watcher_skips_gets_its_endpoints() {
    let (cluster, live) = (Cluster::start(), Arc::new(LiveConfig::new()));
    let activate = |apis| {
        let compiled = compile(&snapshot(1, apis, Vec::new()), None, &node());
        live.store(Arc::new(compiled.snapshot))
    };
    activate(vec![object(cluster.api())]);
    let groups = live.discovered();
    let _held_by_a_request = activate(Vec::new());
    let _watcher = EndpointWatcher::start(vec![Arc::clone(&live) as Arc<_>]).unwrap();
    wait_until("it is loaded", || groups[0].is_loaded());
}

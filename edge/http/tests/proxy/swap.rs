//! Changing the configuration while requests are in flight.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use serde_json::json;
use tidegate_edge_testkit::definition::{add_header, api, object, snapshot};
use tidegate_testkit::{TEST_TIMEOUT, eventually};

use crate::{client::get, edge::Edge, upstream::Upstream};

#[test]
fn swaps_under_load_lose_nothing_and_never_mix_versions() {
    let upstream = Upstream::echo("a");
    let definition = |version: u64| {
        let mut definition = api("api", "/", &[&upstream.url()]);
        let steps = json!([add_header("X-Version", &version.to_string())]);
        definition["flows"] =
            json!([{"name": "f", "enabled": true, "request": steps, "response": steps}]);
        object(definition)
    };
    let edge = Edge::start(&snapshot(1, vec![definition(1)], vec![]));
    let done = Arc::new(AtomicBool::new(false));
    let newest_served = Arc::new(AtomicU64::new(0));
    let clients: Vec<_> = (0..4)
        .map(|_| {
            let (done, address) = (Arc::clone(&done), edge.address);
            let newest_served = Arc::clone(&newest_served);
            thread::spawn(move || {
                while !done.load(Ordering::Relaxed) {
                    let response = get(address, "/", &[]);
                    assert_eq!(response.status, 200, "{response:?}");
                    let version = response.header("x-version").unwrap();
                    let sent = format!("x-version: {version}\r\n");
                    assert!(response.body.contains(&sent), "{response:?}");
                    newest_served.fetch_max(version.parse().unwrap(), Ordering::Relaxed);
                }
            })
        })
        .collect();
    for version in 2..60 {
        assert_eq!(
            edge.swap(&snapshot(version, vec![definition(version)], vec![]))
                .rejected,
            []
        );
        eventually("a response of the new version", TEST_TIMEOUT, || {
            Ok(newest_served.load(Ordering::Relaxed) == version)
        })
        .unwrap();
    }
    done.store(true, Ordering::Relaxed);
    for client in clients {
        client.join().unwrap();
    }
}

#[test]
fn in_flight_request_keeps_its_configuration() {
    let upstream = Upstream::responding(|_| {
        thread::sleep(Duration::from_millis(600));
        "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n".to_owned()
    });
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["flows"] =
        json!([{"name": "f", "enabled": true, "response": [add_header("X-Old", "1")]}]);
    let edge = Edge::start(&snapshot(1, vec![object(definition)], vec![]));
    let address = edge.address;
    let pending = thread::spawn(move || get(address, "/", &[]));
    let deadline = Instant::now() + TEST_TIMEOUT;
    while upstream.served() == 0 && Instant::now() < deadline {
        thread::yield_now();
    }
    edge.swap(&snapshot(2, vec![], vec![]));
    assert_eq!(get(address, "/", &[]).status, 404);
    let response = pending.join().unwrap();
    assert_eq!(
        (response.status, response.header("x-old")),
        (200, Some("1"))
    );
}

#[test]
fn rejected_object_keeps_last_good_version() {
    let upstream = Upstream::echo("a");
    let edge = Edge::serving(vec![api("api", "/a", &[&upstream.url()])]);
    let mut broken = api("api", "/a", &[&upstream.url()]);
    broken["flows"] = json!([{"name": "f", "enabled": true, "request": [
        {"policy": "no-such-policy", "enabled": true}]}]);
    let objects = vec![object(broken), object(api("new", "/b", &[&upstream.url()]))];
    let rejected = edge.swap(&snapshot(2, objects, vec![])).rejected;
    assert_eq!(rejected.len(), 1, "{rejected:?}");
    assert_eq!(
        (rejected[0].id.as_str(), rejected[0].code),
        ("api", "invalid-definition")
    );
    assert_eq!(rejected[0].path, "flows[0].request[0].policy");
    assert_eq!(get(edge.address, "/a", &[]).status, 200);
    assert_eq!(get(edge.address, "/b", &[]).status, 200);
}

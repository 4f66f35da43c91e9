//! Endpoints that are checked by connecting.

use std::net::SocketAddr;

use serde_json::{Value, json};
use tidegate_edge_core::{
    health::HealthStatus,
    watch::{EndpointReport, health_report::report},
};
use tokio::{io::AsyncReadExt as _, time::timeout};

use crate::{
    BRIGHT, Rig, TEST_TIMEOUT, api, discovery::wait_until, respond, round_trip, target,
    unused_address,
};

/// A check whose thresholds are 1.
pub(crate) fn every_second() -> Value {
    json!({"type": "tcp-health-check",
           "configuration": {"schedule": "* * * * * *",
                             "successThreshold": 1, "failureThreshold": 1}})
}

fn checked(address: SocketAddr, check: &Value) -> Value {
    let quick = json!({"tcp": {"reconnectAttempts": 0}});
    let mut definition = api("one", &[BRIGHT], &target(address), &quick);
    definition["endpointGroups"][0]["services"] = json!({"healthCheck": check});
    definition
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_endpoint_that_is_down_gets_no_clients_until_a_check_reaches_it() {
    let (place, address) = unused_address();
    let rig = Rig::start(vec![checked(address, &every_second())]);
    let known = || -> EndpointReport { report(&*rig.live).remove(0) };
    wait_until("it is found down", || known().status == HealthStatus::Down).await;
    let cause = known().last_error;
    assert!(cause.starts_with("cannot connect: "), "{cause}");
    // A deployment does not revive it, and after this one no further check runs.
    let mut yearly = every_second();
    yearly["configuration"]["schedule"] = json!("0 0 0 1 1 *");
    rig.swap(vec![checked(address, &yearly)]);
    let listener = place.listen(16).unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(respond("back", stream));
        }
    });
    let mut client = rig.connect(BRIGHT).await.unwrap();
    let ended = timeout(TEST_TIMEOUT, client.read_to_end(&mut Vec::new())).await;
    assert!(ended.is_ok(), "no healthy endpoint is left");
    rig.swap(vec![checked(address, &every_second())]);
    wait_until("it is found up", || known().status == HealthStatus::Up).await;
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "back: hello");
}

//! One API, or clients that name none, cannot take all connections.

use serde_json::json;
use tidegate_policy::budget::{Budgets, Resource};
use tokio::net::TcpStream;

use crate::{BRIGHT, DARK, Rig, api, round_trip, target, upstream};

async fn two_apis(budgets: &Budgets) -> Rig {
    let target = target(upstream("up", None).await);
    let apis = [("noisy", DARK), ("quiet", BRIGHT)]
        .map(|(id, host)| api(id, &[host], &target, &json!({})));
    Rig::with(None, budgets.clone(), apis.into())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_api_beyond_its_share_is_rejected_and_another_is_served() {
    for (resource, total) in [
        (Resource::TcpConnections, 8),
        (Resource::Memory, 8 * 32 * 1024),
    ] {
        let budgets = Budgets::with_total(resource, total);
        let rig = two_apis(&budgets).await;
        let mut held = Vec::new();
        for _ in 0..8 {
            held.extend(rig.connect(DARK).await);
        }
        assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "up: hello");
        assert_eq!(held.len(), 6);
        drop(held);
        let records = rig.records();
        let shed = records
            .iter()
            .find(|record| record["error-key"] == "GATEWAY_OVERLOADED")
            .unwrap();
        assert_eq!(shed["api-id"], "noisy");
        assert_eq!(
            shed["error-message"],
            format!("the API has used up its share of {resource}")
        );
        assert_eq!(budgets.used(resource), 0);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn silent_clients_make_room_for_new_ones() {
    let rig = two_apis(&Budgets::with_total(Resource::TcpConnections, 8)).await;
    let mut silent = Vec::new();
    for _ in 0..20 {
        silent.push(TcpStream::connect(rig.address).await.unwrap());
    }
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "up: hello");
    assert_eq!(silent[0].peek(&mut [0]).await.unwrap(), 0);
}

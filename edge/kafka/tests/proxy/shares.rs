//! The shares of an API, and connections that outlive it.

use std::time::Duration;

use tidegate_kafka_codec::ApiKey;
use tidegate_policy::budget::{
    Budgets,
    Resource::{KafkaConnections, Memory},
};
use tokio::io::AsyncWriteExt as _;

use crate::{
    broker::{Broker, FrameStream},
    edge::{Edge, open_api},
    has,
    limits::{ended, fetched, framed},
    log::count_topics,
    naming::{connect, wildcard},
    produce, request_frame, started, until,
};

async fn until_shed(budgets: &Budgets, count: u64) {
    until(|| match budgets.of("orders").shed_count(Memory) {
        found if found == count => Ok(()),
        found => Err(format!("{found} waits")),
    })
    .await;
}

#[tokio::test]
async fn unfinished_requests_delay_only_their_api_and_none_is_lost() {
    let (mut broker, mut other) = (Broker::start().await, Broker::start().await);
    let apis = [
        open_api("orders", broker.address),
        open_api("stock", other.address),
    ];
    let budgets = Budgets::with_total(Memory, 100_000);
    let edge = Edge::start_as(&apis, None, |parts| {
        parts.settings.budgets = budgets.clone()
    });
    let (request, mut slow) = (produce(9, 1, 1, 20_000), Vec::new());
    for _ in 0..10 {
        let mut client = FrameStream::connect(edge.port_of("orders")).await;
        client.0.write_all(&framed(&request)[..1000]).await.unwrap();
        slow.push(client);
    }
    until_shed(&budgets, 7).await;
    let mut quiet = FrameStream::connect(edge.port_of("stock")).await;
    quiet.send(&request).await;
    assert!(other.accept().await.receive().await.unwrap() == request);
    assert_eq!(budgets.of("stock").shed_count(Memory), 0);

    for client in &mut slow {
        client.0.write_all(&framed(&request)[1000..]).await.unwrap();
    }
    for _ in &slow {
        assert!(broker.accept().await.receive().await.unwrap() == request);
    }
}

#[tokio::test]
async fn a_frame_that_gets_no_memory_in_time_closes_its_connection() {
    let (broker, budgets) = (Broker::start().await, Budgets::with_total(Memory, 100_000));
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.settings.budgets = budgets.clone();
        parts.limits.memory_timeout = Duration::from_millis(10);
    });
    let _share = budgets.of("orders").charge(Memory, 75_000);
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&produce(9, 1, 1, 20_000)).await;
    assert_eq!(client.receive().await, None);
    drop(client);
    until(|| has(&edge, &ended("overloaded", 1))).await;
}

#[tokio::test]
async fn a_response_does_not_wait_for_the_memory_of_the_request_behind_it() {
    let (mut broker, budgets) = (Broker::start().await, Budgets::with_total(Memory, 1 << 20));
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        count_topics(parts);
        parts.settings.budgets = budgets.clone();
    });
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::FETCH, 11, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    // More than the sockets hold, and the broker does not read it.
    client.send(&produce(9, 2, 1, 30_000_000)).await;
    let response = fetched(1, 1 << 20);
    let ((), received) = tokio::join!(upstream.send(&response), client.receive());
    assert!(received.unwrap() == response);
    until_shed(&budgets, 1).await;
}

#[tokio::test]
async fn neither_one_api_nor_silent_clients_fill_the_tls_port() {
    let (broker, (certificate, server)) = (Broker::start().await, wildcard());
    let names @ [noisy, quiet] = ["noisy.kafka.local", "quiet.kafka.local"];
    let edge = Edge::start_as(
        &names.map(|name| open_api(name, broker.address)),
        Some(server),
        |parts| {
            parts.settings.budgets = Budgets::with_total(KafkaConnections, 8);
        },
    );
    let (mut held, mut silent) = (Vec::new(), Vec::new());
    for _ in 0..8 {
        held.extend(connect(&edge, &certificate, noisy).await);
    }
    assert_eq!(held.len(), 6);
    for _ in 0..8 {
        silent.push(FrameStream::connect(edge.edge.address().unwrap()).await);
    }
    connect(&edge, &certificate, quiet).await.unwrap();
}

#[tokio::test]
async fn a_client_that_is_not_admitted_yet_ends_with_its_api() {
    let (_broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::API_VERSIONS, 0, 1, |_| {}))
        .await;
    client.receive().await.unwrap();
    edge.deploy(&[]);
    until(|| has(&edge, &ended("undeployed", 1))).await;
}

#[tokio::test]
async fn a_client_that_reads_nothing_ends_with_its_plan() {
    let (mut broker, edge) = started().await;
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client
        .send(&request_frame(ApiKey::FETCH, 11, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    tokio::spawn(async move {
        upstream
            .0
            .write_all(&framed(&fetched(1, 30_000_000)))
            .await
            .map(|()| upstream)
    });
    client.0.peek(&mut [0]).await.unwrap();
    let mut definition = open_api("orders", broker.address);
    definition["plans"][0]["id"] = "other".into();
    edge.deploy(&[definition]);
    until(|| has(&edge, &ended("revoked", 1))).await;
}

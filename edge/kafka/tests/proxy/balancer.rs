//! Clients behind a load balancer that uses the PROXY protocol.

use tidegate_kafka_codec::{ApiKey, response, response_body};
use tokio::io::AsyncWriteExt as _;

use crate::{
    broker::{Broker, FrameStream, metadata},
    edge::{Edge, LogFile, open_api},
    has, heartbeat, request_frame, until,
};

#[tokio::test]
async fn clients_behind_a_load_balancer_have_their_own_addresses() {
    let mut broker = Broker::start().await;
    let (log, file) = LogFile::start("balancer.log");
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.balancers = Some("127.0.0.1".parse().unwrap());
        parts.access_log = Some(log);
    });
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    let header = b"PROXY TCP4 192.0.2.7 198.51.100.1 56324 9092\r\n";
    client.0.write_all(header).await.unwrap();
    client
        .send(&request_frame(ApiKey::METADATA, 9, 1, |_| {}))
        .await;
    let mut upstream = broker.accept().await;
    upstream.receive().await.unwrap();
    let (sessions, _) = edge.sessions.of("orders", 1);
    assert_eq!(sessions[0].remote.to_string(), "192.0.2.7:56324");
    let known = response(ApiKey::METADATA, 9, 1, &metadata(9, broker.address));
    upstream.send_frame(known).await;
    let frame = client.receive().await.unwrap();
    let body = response_body(&frame, ApiKey::METADATA, 9).unwrap();
    let advertised = body.structs("Brokers").next().unwrap();
    assert_eq!(advertised.text("Host"), Some("198.51.100.1"));

    let mut stranger = FrameStream::connect(edge.port_of("orders")).await;
    stranger.send(&heartbeat(1)).await;
    assert_eq!(stranger.receive().await, None);
    let rejected_metric = r#"tidegate_edge_kafka_rejected_total{reason="no_proxy_header"} 1"#;
    until(|| has(&edge, rejected_metric)).await;
    drop((client, upstream));
    assert_eq!(file.records(edge)[0]["remote-address"], "192.0.2.7");
}

#[tokio::test]
async fn proxy_header_is_accepted_only_from_trusted_balancers() {
    let mut broker = Broker::start().await;
    let edge = Edge::start_as(&[open_api("orders", broker.address)], None, |parts| {
        parts.balancers = Some("192.0.2.0/24".parse().unwrap());
    });
    let mut client = FrameStream::connect(edge.port_of("orders")).await;
    client.send(&heartbeat(1)).await;
    let mut upstream = broker.accept().await;
    assert_eq!(upstream.receive().await.unwrap(), heartbeat(1));
}

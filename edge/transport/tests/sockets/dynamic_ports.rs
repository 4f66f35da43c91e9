//! Ports that open and close while workers run.

use std::{net::Ipv4Addr, sync::Arc, time::Duration};

use tidegate_edge_transport::{
    bind::{ListenAddresses, Workers, start_workers},
    server::{DynamicPort, DynamicPorts, GatewayPort, Limits},
};
use tidegate_testkit::HANG_TIMEOUT;
use tokio::{
    io::AsyncWriteExt as _,
    net::{TcpSocket, TcpStream},
};
use tokio_util::sync::CancellationToken;

use crate::rig::{Behaviour, TestHandler, read_all, read_head};

const WORKERS: usize = 2;

/// Opens a port before the workers start, and closes it while enough requests are in flight to reach each worker.
async fn close_during_requests(drain_timeout: Duration) -> (Workers, Vec<TcpStream>) {
    // Bound without listening, so that no other test gets the port.
    let reserved = TcpSocket::new_v4().unwrap();
    reserved.set_reuseaddr(true).unwrap();
    reserved.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let address = reserved.local_addr().unwrap();
    let ports = Arc::new(DynamicPorts::new(address.ip(), WORKERS, [].into()));
    ports.activate(vec![DynamicPort {
        sockets: ports.bind(address.port()).unwrap(),
        gateway: Arc::new(GatewayPort {
            gateway: "eu.main".into(),
            port: 80,
        }),
        tls: None,
    }]);
    let binds = ListenAddresses {
        dynamic: Some(Arc::clone(&ports)),
        ..ListenAddresses::default()
    };
    let limits = Limits {
        drain_timeout,
        body_timeout: 2 * HANG_TIMEOUT,
        ..Limits::default()
    };
    let make = |_| TestHandler::new(Behaviour::EchoAfterHead, Arc::default());
    let workers = start_workers(WORKERS, &binds, make, &limits, CancellationToken::new()).unwrap();
    let mut clients = Vec::new();
    for _ in 0..16 {
        let mut client = TcpStream::connect(address).await.unwrap();
        let head = b"POST / HTTP/1.1\r\nhost: shop.test\r\ncontent-length: 1\r\n\r\n";
        client.write_all(head).await.unwrap();
        assert!(read_head(&mut client).await.starts_with("HTTP/1.1 200"));
        clients.push(client);
    }
    ports.activate(Vec::new());
    (workers, clients)
}

#[tokio::test]
async fn a_closed_port_finishes_its_requests() {
    let (workers, clients) = close_during_requests(HANG_TIMEOUT).await;
    for mut client in clients {
        client.write_all(b"x").await.unwrap();
        assert!(read_all(&mut client).await.ends_with(b"x\r\n0\r\n\r\n"));
    }
    workers.stop();
}

#[tokio::test]
async fn a_closed_port_ends_its_requests_after_the_drain_timeout() {
    let (workers, clients) = close_during_requests(Duration::ZERO).await;
    for mut client in clients {
        assert!(!read_all(&mut client).await.ends_with(b"0\r\n\r\n"));
    }
    workers.stop();
}

#[test]
fn a_port_of_the_edge_itself_is_never_bound() {
    let ports = DynamicPorts::new(Ipv4Addr::LOCALHOST.into(), WORKERS, [0].into());
    assert!(
        ports
            .bind(0)
            .unwrap_err()
            .to_string()
            .contains("own listeners")
    );
}

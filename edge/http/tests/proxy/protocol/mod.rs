//! Protocol conformance tables: bytes a client or an endpoint may send, and what the other side
//! gets. Every row runs against a whole edge.

mod endpoints;
mod frames;
mod http2;
mod requests;
mod responses;
mod soak;
mod targets;
mod websocket;
mod websocket_http2;

use std::{
    io::{ErrorKind, Read as _, Write as _},
    net::SocketAddr,
    time::Instant,
};

use tidegate_testkit::HANG_TIMEOUT;

use crate::client::{TestResponse, connect, parse};

/// Sends bytes on a connection of their own and reads what comes until the edge closes it.
///
/// The edge has to close: a hang fails the test.
fn exchange(edge: SocketAddr, bytes: &str) -> Vec<u8> {
    let mut client = connect(edge);
    client.write_all(bytes.as_bytes()).unwrap();
    let started = Instant::now();
    let mut received = Vec::new();
    match client.read_to_end(&mut received) {
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::ConnectionReset => {}
        Err(error) => panic!("{error} after {:?}: {bytes:?}", started.elapsed()),
    }
    assert!(started.elapsed() < HANG_TIMEOUT, "{bytes:?}");
    received
}

/// Like `exchange`, parsing one complete response.
fn round_trip(edge: SocketAddr, bytes: &str) -> TestResponse {
    parse(&exchange(edge, bytes))
}

//! Clients behind load balancers that use the PROXY protocol.

use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use crate::{BRIGHT, Rig, TEST_TIMEOUT, api, round_trip, send_and_read, target, upstream};

const VERSION_1: &[u8] = b"PROXY TCP6 2001:db8::7 2001:db8::1 56324 5432\r\n";

/// 2001:db8::7 as well.
const VERSION_2: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x21\x21\x00\x24\
    \x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x07\
    \x20\x01\x0d\xb8\0\0\0\0\0\0\0\0\0\0\0\x01\xdc\x04\x15\x38";

/// Addresses of clients and servers in the access log.
fn ends(records: &[Value]) -> Vec<[&Value; 2]> {
    let names = ["remote-address", "local-address"];
    let ends = records.iter().map(|record| names.map(|name| &record[name]));
    ends.collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_behind_a_load_balancer_have_their_own_addresses() {
    let one = upstream("one", None).await;
    let definition = api("one", &[BRIGHT], &target(one), &json!({}));
    let rig = Rig::behind(Some("127.0.0.1"), vec![definition]);
    for header in [VERSION_1, VERSION_2] {
        let mut stream = TcpStream::connect(rig.address).await.unwrap();
        stream.write_all(header).await.unwrap();
        let client = rig.handshake(stream, BRIGHT).await.unwrap();
        assert_eq!(send_and_read(client, "hello").await, "one: hello");
    }
    let mut silent = TcpStream::connect(rig.address).await.unwrap();
    let hello = b"\x16\x03\x01\0\xc8\x01\0\0\xc4\x03\x03\0";
    silent.write_all(hello).await.unwrap();
    let mut response = Vec::new();
    // Closing a socket with unread bytes resets the connection.
    let read = timeout(TEST_TIMEOUT, silent.read_to_end(&mut response)).await;
    assert!(read.is_ok(), "the edge closes the connection");
    assert_eq!(response, b"");
    rig.wait_until_closed().await;
    let (client, server) = (json!("2001:db8::7"), json!("2001:db8::1"));
    assert_eq!(ends(&rig.records()), [[&client, &server]; 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_from_elsewhere_need_no_header() {
    let one = upstream("one", None).await;
    let definition = api("one", &[BRIGHT], &target(one), &json!({}));
    let rig = Rig::behind(Some("192.0.2.0/24"), vec![definition]);
    assert_eq!(round_trip(&rig, BRIGHT, "hello").await, "one: hello");
    rig.wait_until_closed().await;
    let own = json!("127.0.0.1");
    assert_eq!(ends(&rig.records()), [[&own, &own]]);
}

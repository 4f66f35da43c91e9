//! The memory of connections that have been busy and are idle now.

use std::{env, fs, process::Command};

use serde_json::json;
use tidegate_kafka_codec::ApiKey;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _};

use crate::{
    broker::{Broker, FrameStream, receive},
    edge::{Edge, open_api},
    heartbeat,
    limits::framed,
    naming::{connect, wildcard},
    produce, request_frame, response_frame,
    streaming::fetched,
};

const API: &str = "orders.kafka.local";
/// Connections that pay for what the edge needs only once.
const WARM_UP: usize = 10;
const COUNTED: usize = 100;
/// Set in the process that runs one test alone.
const ALONE: &str = "TIDEGATE_TEST_ALONE";

/// Returns true in a process that runs only this test. Any other starts that process, and checks that it passes.
fn is_alone(test: &str) -> bool {
    if env::var_os(ALONE).is_some() {
        return true;
    }
    let output = Command::new(env::current_exe().unwrap())
        .args(["--exact", &format!("memory::{test}")])
        .env(ALONE, "true")
        // Large buffers leave the resident memory when they are freed (mallopt(3)).
        .env("MALLOC_MMAP_THRESHOLD_", "32768")
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("ok. 1 passed"), "{text}");
    false
}

fn resident_bytes() -> usize {
    let text = fs::read_to_string("/proc/self/smaps_rollup").unwrap();
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix("Anonymous:"));
    let kib = line.unwrap().trim_end_matches("kB").trim();
    kib.parse::<usize>().unwrap() * 1024
}

/// Fills the buffers and queues of a new connection in both directions. Returns the broker's end.
async fn work(
    client: &mut (impl AsyncRead + AsyncWrite + Unpin),
    broker: &mut Broker,
) -> FrameStream {
    let mut requests = vec![
        produce(9, 0, 1, 100_000),
        request_frame(ApiKey::FETCH, 17, 1, |_| {}),
    ];
    requests.extend((2..40).map(heartbeat));
    let mut responses = vec![
        response_frame(ApiKey::PRODUCE, 9, 0).pieces().concat(),
        fetched(1, &[140_000]),
    ];
    let response = |number| response_frame(ApiKey::HEARTBEAT, 4, number);
    responses.extend((2..40).map(|number| response(number).pieces().concat()));
    let as_client = async {
        let frames: Vec<_> = requests.iter().map(|request| framed(request)).collect();
        client.write_all(&frames.concat()).await.unwrap();
        client.flush().await.unwrap();
        for response in &responses {
            assert!(receive(client).await.unwrap() == response[4..]);
        }
    };
    let as_broker = async {
        let mut upstream = broker.accept().await;
        for request in &requests {
            assert!(upstream.receive().await.unwrap() == request);
        }
        upstream.0.write_all(&responses.concat()).await.unwrap();
        upstream
    };
    tokio::join!(as_client, as_broker).1
}

/// Returns the bytes that one idle connection adds to this process.
async fn connection_bytes(has_tls: bool) -> usize {
    let mut broker = Broker::start().await;
    let mut api = open_api(API, broker.address);
    let names = json!({"mappings": [{"client": "stock", "broker": "stock-of-the-shop"}]});
    let quota = json!({"limit": {"value": 100_000, "unit": "MEGABYTES"}});
    let quota = json!([{"policy": "kafka-quota", "configuration": quota}]);
    api["flows"] = json!([{
        "interact": [{"policy": "kafka-topic-mapping", "configuration": names}],
        "publish": quota,
        "subscribe": quota,
    }]);
    let (certificate, server) = wildcard();
    let edge = Edge::start_as(&[api], Some(server), |parts| parts.threads = 1);
    let mut sockets = Vec::with_capacity(WARM_UP + COUNTED);
    let mut before = 0;
    for number in 0..WARM_UP + COUNTED {
        if number == WARM_UP {
            before = resident_bytes();
        }
        let (client, upstream) = if has_tls {
            let mut client = connect(&edge, &certificate, API).await.unwrap();
            let upstream = work(&mut client, &mut broker).await;
            (client.into_inner().0, upstream)
        } else {
            let mut client = FrameStream::connect(edge.port_of(API)).await;
            let upstream = work(&mut client.0, &mut broker).await;
            (client.0, upstream)
        };
        // As plain sockets, the test's own ends take no memory of the process.
        sockets.push([client, upstream.0].map(|socket| socket.into_std().unwrap()));
    }
    let bytes = resident_bytes().saturating_sub(before) / COUNTED;
    assert_eq!(edge.sessions.of(API, 0).1, WARM_UP + COUNTED);
    bytes
}

#[tokio::test]
async fn idle_connection_takes_at_most_10_kib() {
    if is_alone("idle_connection_takes_at_most_10_kib") {
        let bytes = connection_bytes(false).await;
        assert!((1..=10 * 1024).contains(&bytes), "{bytes}");
    }
}

/// Beside its keys, rustls keeps a read buffer of 4 KiB.
#[tokio::test]
async fn idle_connection_with_tls_takes_at_most_20_kib() {
    if is_alone("idle_connection_with_tls_takes_at_most_20_kib") {
        let bytes = connection_bytes(true).await;
        assert!((1..=20 * 1024).contains(&bytes), "{bytes}");
    }
}

//! Rollouts of a Kafka API.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::TcpStream,
};

use tidegate_testkit::{
    TEST_TIMEOUT, eventually,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{clients::is_served, gateway::Gateway};
use crate::rollouts::fixture::roll_out;

/// A `Metadata` request of version 1 for no topics, with its length.
const METADATA: [u8; 18] = [0, 0, 0, 14, 0, 3, 0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
/// An `InitProducerId` request of version 0 without a transactional ID.
const NEW_PRODUCER: [u8; 20] = [
    0, 0, 0, 16, 0, 22, 0, 0, 0, 0, 0, 1, 0, 0, 255, 255, 0, 0, 0, 1,
];

fn new_producer_id(server: &str) -> anyhow::Result<i64> {
    let (mut stream, mut response) = (TcpStream::connect(server)?, [0; 22]);
    stream.set_read_timeout(Some(TEST_TIMEOUT))?;
    stream.write_all(&NEW_PRODUCER)?;
    stream.read_exact(&mut response)?;
    Ok(i64::from_be_bytes(response[14..].try_into()?))
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_version_with_wrong_brokers_is_rolled_back_and_a_good_one_completes() -> anyhow::Result<()> {
    let (kafka, gateway) = (Kafka::shared()?, Gateway::start()?);
    let servers = kafka.bootstrap(Listener::Plaintext);
    gateway.deploy(&NativeApi::open("orders", servers.clone()))?;
    let client = gateway.plain(9092);
    eventually("a producer ID of the broker", TEST_TIMEOUT, || {
        Ok(new_producer_id(&client.servers).is_ok_and(|id| (0..1 << 62).contains(&id)))
    })?;
    let connect = || {
        let mut stream = TcpStream::connect(&client.servers)?;
        stream.set_read_timeout(Some(TEST_TIMEOUT))?;
        stream.write_all(&METADATA)?;
        // The bad version closes the connection.
        let _ = stream.read(&mut [0; 4096]);
        Ok(())
    };
    let version = |servers: String| NativeApi::open("orders", servers).definition();
    let status = roll_out(
        &gateway.system,
        ("orders", &version("127.0.0.1:9".to_owned())),
        "1h",
        connect,
    )?;
    // On a slow machine, the edge's own report comes before enough failures.
    let reason = status["reason"].to_string();
    assert!(
        status["state"] == "rolled-back"
            && (reason.contains("most with") || reason.contains("cannot reach")),
        "{status:#}"
    );
    let status = roll_out(
        &gateway.system,
        ("orders", &version(format!("{servers},{servers}"))),
        "2s",
        connect,
    )?;
    assert_eq!(status["state"], "completed", "{status:#}");
    assert!(is_served(&client)?);

    // Without its history, only its view can tell the edge of the switch.
    let edge = gateway.system.kill("edge-1")?;
    fs::remove_file(gateway.system.data_dir().join("edge-1/kafka-clusters.json"))?;
    let edge = edge.with_argument(format!("--kafka-plain={}", client.servers));
    gateway.system.restart(&edge)?;
    eventually("a producer ID of the edge", TEST_TIMEOUT, || {
        Ok(new_producer_id(&client.servers).is_ok_and(|id| id >= 1 << 62))
    })
}

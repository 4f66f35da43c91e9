//! The Kafka clients and the subscribers of the mixed traffic.

use std::{
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
    time::Duration,
};

use anyhow::{Context as _, ensure};
use tidegate_testkit::{
    callback::{Callback, Reply},
    eventually, http,
    sse::EventStream,
};

use super::{
    apis::{GOVERNED_PORT, OPEN_PORT},
    gateway::{Gateway, KAFKA_KEY},
    producer,
};

/// Records that each Kafka client produces or consumes, at a scale of 1.
const RECORDS: u32 = 3_000;
/// Rounds of [`producer::send`], at a scale of 1.
const PRODUCER_ROUNDS: u32 = 60;
/// Messages that the subscriber reads, at a scale of 1.
const MESSAGES: usize = 1_000;

/// Produces and consumes through both Kafka APIs, and reads what was posted to the message API.
pub(super) fn send(gateway: &Gateway, scale: u32) -> anyhow::Result<()> {
    let count = RECORDS * scale;
    let records = (0..count).map(|number| {
        format!(
            "user-{number}:{}\n",
            "click ".repeat(5 + number as usize % 120)
        )
    });
    let file = gateway
        .system
        .write("records", &records.collect::<String>())?;
    // The mechanism and the number of records in a batch.
    for (mechanism, batch) in [
        (None, 40),
        (Some("PLAIN"), 15),
        (Some("SCRAM-SHA-512"), 400),
    ] {
        let batch = format!("batch.num.messages={batch}");
        kcat(
            gateway,
            mechanism,
            &["-P", "-K:", "-X", &batch, "-l", &file],
        )?;
        let consumed = kcat(
            gateway,
            mechanism,
            &["-C", "-o", "beginning", "-c", &count.to_string(), "-f", "."],
        )?;
        ensure!(
            consumed.len() == count as usize,
            "{} of {count} records arrived",
            consumed.len()
        );
    }
    let governed = (gateway.kafka_host, GOVERNED_PORT).into();
    producer::send(governed, KAFKA_KEY, PRODUCER_ROUNDS * scale)?;
    let edge = gateway.system.edge(0)?;
    EventStream::open(edge, "/events", &[])?.messages(MESSAGES * scale as usize)?;
    for _ in 0..scale {
        let page = http::get(edge, "/events?limit=50")?.json()?;
        ensure!(
            page["items"]
                .as_array()
                .is_some_and(|items| items.len() == 50),
            "not a full page: {page}"
        );
    }
    push(gateway, MESSAGES * scale as usize / 2)
}

/// Subscribes a webhook until it has got `count` messages.
fn push(gateway: &Gateway, count: usize) -> anyhow::Result<()> {
    let received = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&received);
    let callback = Callback::start(move |_call| {
        counter.fetch_add(1, Relaxed);
        Reply::Status(204)
    })?
    .unrecorded();
    let id = gateway.subscribe(
        "events",
        "Push",
        "partner",
        &["--callback-url", &callback.url("/orders")],
    )?;
    eventually(
        "the deliveries of a webhook",
        Duration::from_secs(120),
        || Ok(received.load(Relaxed) >= count),
    )?;
    gateway
        .system
        .ok(&["subscription", "close", "--yes", &id])
        .map(drop)
}

/// Runs kcat on the API with authentication if there is a SASL mechanism, and returns its output.
fn kcat(gateway: &Gateway, mechanism: Option<&str>, arguments: &[&str]) -> anyhow::Result<Vec<u8>> {
    let port = if mechanism.is_some() {
        GOVERNED_PORT
    } else {
        OPEN_PORT
    };
    let mut command = Command::new("timeout");
    command.args([
        "60",
        "kcat",
        "-t",
        "clicks",
        "-b",
        &format!("{}:{port}", gateway.kafka_host),
    ]);
    // The topic has no end, so a consumer would fetch far ahead.
    command.args(["-X", "queued.min.messages=20000"]);
    if let Some(mechanism) = mechanism {
        let (user, password) = KAFKA_KEY.split_once(':').context("the key has no user")?;
        command.args([
            "-X",
            "security.protocol=SASL_PLAINTEXT",
            "-X",
            &format!("sasl.mechanism={mechanism}"),
        ]);
        command.args([
            "-X",
            &format!("sasl.username={user}"),
            "-X",
            &format!("sasl.password={password}"),
        ]);
    }
    let output = command.args(arguments).output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "kcat {arguments:?} exited with {}: {errors}",
        output.status
    );
    Ok(output.stdout)
}

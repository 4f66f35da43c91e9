//! SSE clients: one that reads a backlog, and many that are idle.

use std::{
    process::{Command, Stdio},
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use tidegate_testkit::sse::EventStream;

use super::gateways::Gateway;
use crate::{
    process,
    rounds::{Benchmark, Measurement},
};

/// Messages in the topic `feed`.
pub(super) const BACKLOG: u32 = 300_000;
/// Between two idle clients, so that the broker keeps up with their groups.
const CONNECT_PAUSE: Duration = Duration::from_millis(5);
/// Long enough for each idle client to have joined, fetched twice and had heartbeats.
const SETTLE_TIME: Duration = Duration::from_secs(25);

const CLIENT: &str = "X-Gravitee-Client-Identifier";

/// Returns an identifier, and with it a consumer group, that no other client has.
fn new_client() -> String {
    format!("{:016x}", rand::random::<u64>())
}

/// Reads the whole backlog as a new client.
impl Benchmark for Gateway {
    fn name(&self) -> &str {
        self.name
    }

    fn measure(&self) -> anyhow::Result<Measurement> {
        let (before, start) = (process::cpu_us(self.pid)?, Instant::now());
        let mut curl = Command::new("curl")
            .args([
                "--silent",
                "--no-buffer",
                "--noproxy",
                "*",
                "--max-time",
                "120",
                "-H",
                "Accept: text/event-stream",
            ])
            .args(["-H", &format!("{CLIENT}: {}", new_client())])
            .arg(format!("http://{}/feed", self.address))
            .stdout(Stdio::piped())
            .spawn()?;
        let counted = Command::new("grep")
            .args([
                "--count",
                "--max-count",
                &BACKLOG.to_string(),
                "^event: message",
            ])
            .stdin(curl.stdout.take().context("a pipe")?)
            .output();
        let (cpu_us, seconds) = (
            process::cpu_us(self.pid)? - before,
            start.elapsed().as_secs_f64(),
        );
        curl.kill()?;
        curl.wait()?;
        let count: u32 = String::from_utf8(counted?.stdout)?.trim().parse()?;
        ensure!(count == BACKLOG, "{} sent {count} messages", self.name);
        Ok(Measurement {
            cpu_us: cpu_us / f64::from(count),
            per_second: f64::from(count) / seconds,
            p50_ms: 0.0,
            p99_ms: 0.0,
        })
    }
}

/// Returns the resident KiB per client, and the threads, that `count` idle clients add to a fresh gateway.
pub(super) fn idle_cost(gateway: &Gateway, target: &str, count: u32) -> anyhow::Result<(f64, f64)> {
    let open = |_| {
        sleep(CONNECT_PAUSE);
        EventStream::open(gateway.address, target, &[(CLIENT, &new_client())])
    };
    // The first one loads what all share.
    let _first = open(0)?;
    sleep(Duration::from_secs(5));
    let (mib, threads) = (
        process::resident_mib(gateway.pid)?,
        process::threads(gateway.pid)?,
    );
    let mut streams = (0..count).map(open).collect::<Result<Vec<_>, _>>()?;
    sleep(SETTLE_TIME);
    let kib = (process::resident_mib(gateway.pid)? - mib) * 1024.0 / f64::from(count);
    let threads = process::threads(gateway.pid)? - threads;
    // Streams that have failed would cost nothing.
    for stream in &mut streams {
        ensure!(stream.is_idle()?, "{} closed a stream", gateway.name);
    }
    Ok((kib, threads))
}

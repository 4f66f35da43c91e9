//! Load from Kafka's own performance tools, and latency as librdkafka sees it.

use std::{
    fmt::Write as _,
    path::Path,
    process::Command,
    sync::atomic::{AtomicU32, Ordering},
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tidegate_testkit::kafka::tools;

use crate::process;

/// Messages that are timed one by one.
const TIMED: &str = "3000";
/// Produce requests after which the JIT compiler of a Java proxy is idle.
pub(super) const WARM_UP_REQUESTS: usize = 100_000;
/// Topics are deleted soon after they were read, so that the page cache has room for the next ones.
pub(super) const RETENTION: &str =
    "log.retention.ms=120000\nlog.retention.check.interval.ms=20000\n";

/// A route to the cluster: direct or through a proxy.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub(crate) name: &'static str,
    pub(crate) servers: String,
    /// User and password, for SASL PLAIN.
    pub(crate) login: Option<(String, String)>,
    /// PID of the proxy, if any.
    pub(crate) pid: Option<u32>,
}

/// Results of one run.
#[derive(Debug, Clone)]
pub(crate) struct RunResult {
    /// For each size of message: written and read.
    pub(crate) rates: Vec<[Rate; 2]>,
    /// Median and 99th percentile of the time from sending to receiving a message, in milliseconds.
    pub(crate) latency_ms: [f64; 2],
}

/// Throughput and CPU cost.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rate {
    pub(crate) megabytes: f64,
    pub(crate) messages: f64,
    /// CPU time of the proxy, in seconds per gigabyte.
    pub(crate) cpu_s_per_gb: f64,
}

impl Target {
    pub(crate) fn new(name: &'static str, servers: String) -> Self {
        Self {
            name,
            servers,
            login: None,
            pid: None,
        }
    }

    /// Writes, reads and times messages.
    pub(crate) fn measure(&self, messages: &[(usize, usize)]) -> anyhow::Result<RunResult> {
        let rates = messages
            .iter()
            .map(|(size, count)| self.throughput(&new_topic(), *size, *count));
        Ok(RunResult {
            rates: rates.collect::<anyhow::Result<_>>()?,
            latency_ms: self.latency_ms()?,
        })
    }

    /// Returns the size of the value at an offset.
    pub(super) fn value_bytes(&self, topic: &str, offset: usize) -> anyhow::Result<usize> {
        let mut command = Command::new("timeout");
        command.args(["60", "kcat", "-C", "-e", "-c1", "-f%S"]);
        command.args(["-b", &self.servers, "-t", topic, "-o", &offset.to_string()]);
        let size = run_for_stdout(&mut command)?.parse::<usize>();
        size.with_context(|| format!("{topic} has no record at offset {offset}"))
    }

    /// Writes and reads an empty topic.
    pub(super) fn throughput(
        &self,
        topic: &str,
        size: usize,
        count: usize,
    ) -> anyhow::Result<[Rate; 2]> {
        Ok([
            self.produce(topic, size, count)?,
            self.consume(topic, size, count)?,
        ])
    }

    /// Sends [`WARM_UP_REQUESTS`] of one record each. A run of full batches has so few requests that a JVM would still be
    /// compiling, at the cost of its measured CPU time, many runs later.
    pub(super) fn warm_up(&self) -> anyhow::Result<()> {
        self.produce_batches(&new_topic(), 1024, WARM_UP_REQUESTS, 0)
            .map(drop)
    }

    /// Writes `count` messages of `size` bytes.
    pub(super) fn produce(&self, topic: &str, size: usize, count: usize) -> anyhow::Result<Rate> {
        self.produce_batches(topic, size, count, 64 * 1024)
    }

    fn produce_batches(
        &self,
        topic: &str,
        size: usize,
        count: usize,
        batch_bytes: usize,
    ) -> anyhow::Result<Rate> {
        let started = self.cpu_us()?;
        let text = self.tool(
            "ProducerPerformance",
            &[
                "--topic",
                topic,
                "--num-records",
                &count.to_string(),
                "--record-size",
                &size.to_string(),
                "--throughput",
                "-1",
                "--command-property",
                "linger.ms=5",
                &format!("batch.size={batch_bytes}"),
            ],
        )?;
        // The tool also succeeds if records are rejected.
        ensure!(
            text.contains(&format!("{count} records sent")),
            "not all of {count} records were written: {text}"
        );
        Ok(Rate {
            cpu_s_per_gb: self.cpu_s_per_gb(started, size * count)?,
            ..produced(&text)?
        })
    }

    fn consume(&self, topic: &str, size: usize, count: usize) -> anyhow::Result<Rate> {
        let started = self.cpu_us()?;
        let text = self.tool(
            "ConsumerPerformance",
            &[
                "--topic",
                topic,
                "--num-records",
                &count.to_string(),
                "--hide-header",
            ],
        )?;
        Ok(Rate {
            cpu_s_per_gb: self.cpu_s_per_gb(started, size * count)?,
            ..consumed(&text, count)?
        })
    }

    fn cpu_s_per_gb(&self, since_us: f64, bytes: usize) -> anyhow::Result<f64> {
        Ok((self.cpu_us()? - since_us) / 1e6 / (bytes as f64 / 1e9))
    }

    fn cpu_us(&self) -> anyhow::Result<f64> {
        self.pid.map_or(Ok(0.0), process::cpu_us)
    }

    fn latency_ms(&self) -> anyhow::Result<[f64; 2]> {
        let settings = match &self.login {
            None => json!({"bootstrap.servers": self.servers}),
            Some((user, password)) => json!({
                "bootstrap.servers": self.servers,
                "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN",
                "sasl.username": user,
                "sasl.password": password,
            }),
        };
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/kafka/latency.py");
        let mut command = Command::new(tools()?.join("python/bin/python"));
        let text = run_for_stdout(command.arg(script).args([&settings.to_string(), TIMED]))?;
        let mut words = text.split_whitespace().map(str::parse);
        let mut next = || anyhow::Ok(words.next().context("two numbers")??);
        Ok([next()?, next()?])
    }

    fn tool(&self, class: &str, arguments: &[&str]) -> anyhow::Result<String> {
        let folder = tempfile::tempdir()?;
        let file = folder.path().join("client.properties");
        let mut properties = String::new();
        if let Some((user, password)) = &self.login {
            write!(
                properties,
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"{user}\" password=\"{password}\";\n"
            )?;
        }
        std::fs::write(&file, properties)?;
        let jars = format!("{}/jars/*", tools()?.display());
        let mut command = Command::new("java");
        command
            .args([
                "-Xmx512m",
                "-cp",
                &jars,
                &format!("org.apache.kafka.tools.{class}"),
            ])
            .args(["--bootstrap-server", &self.servers, "--command-config"])
            .arg(&file)
            .args(arguments);
        run_for_stdout(&mut command)
    }
}

/// Every run has a topic of its own, so that a reader finds just what was written before.
pub(super) fn new_topic() -> String {
    static RUN: AtomicU32 = AtomicU32::new(0);
    format!("bench-{}", RUN.fetch_add(1, Ordering::Relaxed))
}

fn run_for_stdout(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output()?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    ensure!(
        output.status.success(),
        "{command:?} exited with {}: {text}{}",
        output.status,
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(text)
}

/// Reads `400000 records sent, 81234.5 records/sec (79.33 MB/sec), …`; the last such line is about all of them.
fn produced(text: &str) -> anyhow::Result<Rate> {
    let line = text.lines().rfind(|line| line.contains("records sent"));
    let line = line.with_context(|| format!("nothing was sent: {text}"))?;
    let numbers: Vec<f64> = line
        .split([' ', '('])
        .filter_map(|word| word.parse().ok())
        .collect();
    let [_sent, messages, megabytes, ..] = numbers[..] else {
        anyhow::bail!("no rates in {line}")
    };
    Ok(Rate {
        megabytes,
        messages,
        cpu_s_per_gb: 0.0,
    })
}

/// Reads the ten columns of the tool; the last two are rates without the time it took to join.
fn consumed(text: &str, count: usize) -> anyhow::Result<Rate> {
    let line = text.lines().rfind(|line| line.matches(", ").count() == 9);
    let line = line.with_context(|| format!("nothing was read: {text}"))?;
    // The tool also succeeds after a timeout.
    let read: usize = line.split(", ").nth(4).unwrap_or_default().parse()?;
    ensure!(read >= count, "only {read} of {count} records were read");
    let rates: Vec<f64> = line
        .rsplit(", ")
        .take(2)
        .map(str::parse)
        .collect::<Result<_, _>>()?;
    Ok(Rate {
        megabytes: rates[1],
        messages: rates[0],
        cpu_s_per_gb: 0.0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_read_from_what_the_tools_print() {
        let text = "20311 records sent, 4062.2 records/sec (3.97 MB/sec), 2386.2 ms avg latency, 3536.0 ms max latency.
100000 records sent, 10703.200257 records/sec (10.45 MB/sec), 2245.25 ms avg latency, 3817.00 ms max latency, 1935 ms 50th, 3748 ms 95th, 3793 ms 99th, 3814 ms 99.9th.";
        let rate = produced(text).unwrap();
        assert_eq!([rate.messages, rate.megabytes], [10703.200257, 10.45]);
        let text = "2026-12-17 18:11:03:337, 2026-12-17 18:11:05:084, 97.6563, 55.8994, 100000, 57240.9845, 590, 1157, 84.4047, 86430.4235";
        assert!(consumed(text, 100_001).is_err());
        let rate = consumed(text, 100_000).unwrap();
        assert_eq!([rate.messages, rate.megabytes], [86430.4235, 84.4047]);
    }
}

//! Load from wrk, and from curl for HTTP/2.

use std::{
    net::SocketAddr,
    process::{Command, Stdio},
};

use anyhow::{Context as _, bail, ensure};
use tidegate_testkit::http;

use crate::{
    process,
    rounds::{Benchmark, Measurement},
};

/// Connections kept open by the load generator.
const CONNECTIONS: &str = "64";
/// Length of one run.
const DURATION: &str = "2s";

/// Requests of a run over HTTP/2.
const HTTP2_REQUESTS: u32 = 5_000;

/// Something to put load on.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    name: String,
    scheme: &'static str,
    address: SocketAddr,
    path: String,
    headers: Vec<(String, String)>,
    /// A script for wrk.
    script: Option<&'static str>,
    pid: u32,
}

impl Target {
    pub(crate) fn new(name: &str, address: SocketAddr, path: &str, pid: u32) -> Self {
        Self {
            name: name.to_owned(),
            scheme: "http",
            address,
            path: path.to_owned(),
            headers: Vec::new(),
            script: None,
            pid,
        }
    }

    /// The same target under another name.
    pub(crate) fn with_name(&self, name: &str) -> Self {
        Self {
            name: name.to_owned(),
            ..self.clone()
        }
    }

    /// Returns the same target on its TLS port, without certificate verification.
    pub(crate) fn encrypted(&self, address: SocketAddr) -> Self {
        Self {
            name: format!("{}, TLS", self.name),
            scheme: "https",
            address,
            ..self.clone()
        }
    }

    pub(crate) fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns the same target for POST requests with 1 KiB.
    pub(crate) fn posting(mut self) -> Self {
        self.script = Some(concat!(env!("CARGO_MANIFEST_DIR"), "/src/http/post.lua"));
        self
    }

    /// Checks that the target responds correctly.
    pub(crate) fn check(&self, body_bytes: usize) -> anyhow::Result<()> {
        let headers: Vec<(&str, &str)> = self
            .headers
            .iter()
            .map(|(name, value)| (name.as_str(), value.as_str()))
            .collect();
        let response = http::get_with(self.address, &self.path, &headers)?;
        ensure!(
            response.status == 200,
            "{} responded with {}",
            self.name,
            response.status
        );
        ensure!(
            response.body.len() == body_bytes,
            "{}: {} bytes",
            self.name,
            response.body.len()
        );
        Ok(())
    }

    /// Puts load on an encrypted target over HTTP/2, without timing it.
    pub(crate) fn load_over_http2(&self) -> anyhow::Result<()> {
        let status = Command::new("curl")
            .args(["--http2", "--insecure", "--parallel", "--noproxy", "*"])
            .args(["--fail", "--fail-early", "--no-progress-meter"])
            .args(self.header_arguments())
            .arg(format!("{}[1-{HTTP2_REQUESTS}]", self.url()))
            .stdout(Stdio::null())
            .status()
            .context("curl is missing: make setup")?;
        ensure!(status.success(), "{} failed over HTTP/2", self.name);
        Ok(())
    }

    fn url(&self) -> String {
        format!("{}://{}{}", self.scheme, self.address, self.path)
    }

    /// As wrk and curl take them.
    fn header_arguments(&self) -> impl Iterator<Item = String> {
        let headers = self.headers.iter();
        headers.flat_map(|(name, value)| ["-H".to_owned(), format!("{name}: {value}")])
    }
}

impl Benchmark for Target {
    fn name(&self) -> &str {
        &self.name
    }

    fn measure(&self) -> anyhow::Result<Measurement> {
        let before = process::cpu_us(self.pid)?;
        let mut command = Command::new("wrk");
        command.args(["-t1", "-c", CONNECTIONS, "-d", DURATION, "--latency"]);
        command.args(self.script.iter().flat_map(|script| ["-s", script]));
        command.args(self.header_arguments()).arg(self.url());
        let output = command.output().context("wrk is missing: make setup")?;
        let cpu_us = process::cpu_us(self.pid)? - before;
        let text = String::from_utf8(output.stdout)?;
        // A target that fails quickly would look fast.
        ensure!(
            !text.contains("Non-2xx"),
            "{} failed under load: {text}",
            self.name
        );
        ensure!(
            !text.contains("Socket errors"),
            "{} broke under load: {text}",
            self.name
        );
        let requests = number_before(&text, " requests in ")?;
        Ok(Measurement {
            cpu_us: cpu_us / requests,
            per_second: number_after(&text, "Requests/sec:")?,
            p50_ms: latency(&text, "50%")?,
            p99_ms: latency(&text, "99%")?,
        })
    }
}

fn number_before(text: &str, marker: &str) -> anyhow::Result<f64> {
    let before = text
        .split(marker)
        .next()
        .filter(|before| before.len() < text.len());
    let word = before.and_then(|before| before.split_whitespace().last());
    word.with_context(|| format!("no {marker:?} in {text}"))?
        .parse()
        .context("a number")
}

fn number_after(text: &str, marker: &str) -> anyhow::Result<f64> {
    word_after(text, marker)?.parse().context("a number")
}

fn word_after<'a>(text: &'a str, marker: &str) -> anyhow::Result<&'a str> {
    let after = text
        .split(marker)
        .nth(1)
        .and_then(|after| after.split_whitespace().next());
    after.with_context(|| format!("no {marker:?} in {text}"))
}

fn latency(text: &str, percentile: &str) -> anyhow::Result<f64> {
    // The same figure may appear in the table of deviations above; the distribution has lines of
    // its own.
    let line = text
        .lines()
        .map(str::trim_start)
        .find(|line| line.starts_with(percentile));
    let word = line.and_then(|line| line.split_whitespace().nth(1));
    let word = word.with_context(|| format!("no {percentile} in {text}"))?;
    for (unit, factor) in [("us", 0.001), ("ms", 1.0), ("s", 1000.0)] {
        if let Some(number) = word.strip_suffix(unit) {
            return Ok(number.parse::<f64>()? * factor);
        }
    }
    bail!("no time: {word:?}")
}

//! Counts the instructions that the edge executes per request, which machine noise does not affect.
//!
//! callgrind measures two runs that differ only in the number of requests, so start-up cost cancels
//! out. The edge runs without a control plane (`benches/examples/gateway.rs`).
//!
//! Each API is measured without analytics, with counting alone, and with a log record for every request. The figures
//! include the thread that masks and encodes batches, but not their transmission.

use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use nix::{
    sys::signal::{Signal, kill},
    unistd::Pid,
};
use tidegate_testkit::eventually;

use super::{nginx, workload::BODY_BYTES};

/// Requests of the two runs.
const FEW: u64 = 200;
const MANY: u64 = 1_200;
/// Time the edge gets to start; valgrind makes it fifty times slower.
const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Rates of log records. With the first, a request is counted and left out by sampling, as nearly all are on a busy edge.
const FEW_RECORDS: u32 = 1;
const ALL_RECORDS: u32 = 100_000;
/// Time after the last request for the edge to flush its analytics, which it does four times a second.
const FLUSH_WAIT: Duration = Duration::from_secs(2);

/// The key that clients of the guarded API show.
const KEY: &str = "a-key-of-the-benchmark";

/// An API that requests go through.
struct Case {
    name: &'static str,
    security: &'static str,
    /// Steps of its request flow.
    steps: &'static str,
    resources: &'static str,
    key: Option<&'static str>,
}

const CASES: &[Case] = &[
    Case {
        name: "keyless pass-through",
        security: "key-less",
        steps: "",
        resources: "",
        key: None,
    },
    Case {
        name: "keyless with a header policy",
        security: "key-less",
        steps: HEADER_STEP,
        resources: "",
        key: None,
    },
    Case {
        name: "keyless with a property in a header",
        security: "key-less",
        steps: PROPERTY_STEP,
        resources: "",
        key: None,
    },
    Case {
        name: "keyless with a secret in a header",
        security: "key-less",
        steps: SECRET_STEP,
        resources: "",
        key: None,
    },
    Case {
        name: "API key + rate limit + header policy",
        security: "api-key",
        steps: LIMIT_AND_HEADER_STEPS,
        resources: "",
        key: Some(KEY),
    },
    Case {
        name: "keyless cache hit",
        security: "key-less",
        steps: r#"{"policy": "cache", "configuration": {"cacheName": "responses"}}"#,
        resources: r#"{"name": "responses", "type": "cache", "configuration": {}}"#,
        key: None,
    },
];

const HEADER_STEP: &str = r#"{"policy": "transform-headers",
    "configuration": {"addHeaders": [{"name": "X-Bench", "value": "yes"}]}}"#;
const PROPERTY_STEP: &str = r#"{"policy": "transform-headers",
    "configuration": {"addHeaders": [{"name": "X-Bench", "value": "{#api.properties['token']}"}]}}"#;
/// The edge under test has this secret, with a value as long as that of the property.
const SECRET_STEP: &str = r#"{"policy": "transform-headers",
    "configuration": {"addHeaders": [{"name": "X-Bench", "value": "{#secrets.get('/vault/secret/shop:token')}"}]}}"#;
const LIMIT_AND_HEADER_STEPS: &str = r#"{"policy": "rate-limit",
    "configuration": {"rate": {"limit": 1000000, "periodTime": 1, "periodTimeUnit": "MINUTES"}}},
    {"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-Bench", "value": "yes"}]}}"#;

/// Prints the instructions of one request through each API, what each costs more than the one before, and what analytics
/// add.
pub(crate) fn count() -> anyhow::Result<()> {
    let gateway = std::env::current_exe()?.with_file_name("examples/gateway");
    ensure!(
        gateway.is_file(),
        "{} is missing: cargo build --release -p tidegate-benches --example gateway",
        gateway.display()
    );
    let upstream = nginx::start_upstream(BODY_BYTES)?;
    let folder = tempfile::tempdir()?;
    let file = folder.path().join("api.json");
    let mut out = std::io::stdout();
    let mut before = None;
    for case in CASES {
        fs::write(&file, definition(case, upstream.address()))?;
        let per_request = |records_per_second| {
            let run = Run {
                gateway: &gateway,
                definition: &file,
                key: case.key,
                records_per_second,
            };
            let (few, many) = (run.instructions(FEW)?, run.instructions(MANY)?);
            anyhow::Ok(many.saturating_sub(few) / (MANY - FEW))
        };
        let each = per_request(None)?;
        let more = match before.replace(each) {
            Some(before) if before < each => format!(", {} more", each - before),
            Some(_) | None => String::new(),
        };
        let name = case.name;
        writeln!(out, "{name}, 1 KiB: {each} instructions per request{more}")?;
        for (name, rate) in [
            ("counted", FEW_RECORDS),
            ("counted and logged", ALL_RECORDS),
        ] {
            let added = per_request(Some(rate))?.saturating_sub(each);
            let percent = 100.0 * added as f64 / each as f64;
            writeln!(out, "  {name} for analytics: {added} more, {percent:.1} %")?;
        }
    }
    Ok(())
}

/// How the edge is run.
struct Run<'a> {
    gateway: &'a Path,
    definition: &'a Path,
    key: Option<&'a str>,
    /// `None` without analytics.
    records_per_second: Option<u32>,
}

impl Run<'_> {
    /// Instructions of a whole run that serves `requests` requests.
    fn instructions(&self, requests: u64) -> anyhow::Result<u64> {
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        let profile = self
            .definition
            .with_file_name(format!("callgrind.{requests}"));
        let mut edge = ProfiledEdge::start(self, address, &profile)?;
        eventually("the edge to listen", START_TIMEOUT, || {
            Ok(TcpStream::connect(address).is_ok())
        })?;
        send_requests(address, self.key, requests)?;
        if self.records_per_second.is_some() {
            std::thread::sleep(FLUSH_WAIT);
        }
        edge.stop()?;
        let text = fs::read_to_string(&profile).context("callgrind wrote no profile")?;
        let totals = text.lines().find_map(|line| line.strip_prefix("totals: "));
        let totals = totals.context("the profile has no totals")?;
        totals.trim().parse().context("the totals are a number")
    }
}

/// An edge under callgrind; killed when dropped.
struct ProfiledEdge(Child);

impl ProfiledEdge {
    fn start(run: &Run<'_>, address: SocketAddr, profile: &Path) -> anyhow::Result<Self> {
        let rate = run.records_per_second.map(|rate| rate.to_string());
        let child = Command::new("valgrind")
            .envs(rate.map(|rate| ("ANALYTICS_RECORDS_PER_SECOND", rate)))
            .args(["--quiet", "--tool=callgrind"])
            .arg(format!("--callgrind-out-file={}", profile.display()))
            .arg(run.gateway)
            .arg(address.to_string())
            .arg(run.definition)
            .args(run.key)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .context("valgrind is missing: apt-get install valgrind")?;
        Ok(Self(child))
    }

    /// Stops the edge, which makes callgrind write its profile.
    fn stop(&mut self) -> anyhow::Result<()> {
        let pid = i32::try_from(self.0.id()).context("a pid")?;
        kill(Pid::from_raw(pid), Signal::SIGTERM)?;
        self.0.wait()?;
        Ok(())
    }
}

impl Drop for ProfiledEdge {
    fn drop(&mut self) {
        // It has already exited unless an earlier step failed.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Sends `requests` requests over one connection and checks every response.
fn send_requests(address: SocketAddr, key: Option<&str>, requests: u64) -> anyhow::Result<()> {
    let stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(START_TIMEOUT))?;
    stream.set_nodelay(true)?;
    let mut reader = BufReader::new(stream.try_clone()?);
    let mut writer = stream;
    let mut body = vec![0; BODY_BYTES];
    let key = key.map(|key| format!("X-Gravitee-Api-Key: {key}\r\n"));
    let request = format!(
        "GET /bench/ HTTP/1.1\r\nHost: bench.test\r\nUser-Agent: bench\r\nAccept: */*\r\n{}\r\n",
        key.unwrap_or_default()
    );
    for _ in 0..requests {
        writer.write_all(request.as_bytes())?;
        let mut line = String::new();
        reader.read_line(&mut line)?;
        ensure!(line.starts_with("HTTP/1.1 200 "), "{line:?}");
        while line != "\r\n" {
            line.clear();
            ensure!(reader.read_line(&mut line)? > 0, "the head is cut off");
        }
        reader.read_exact(&mut body)?;
    }
    Ok(())
}

fn definition(case: &Case, upstream: SocketAddr) -> String {
    let Case {
        security,
        steps,
        resources,
        ..
    } = case;
    let flows = match *steps {
        "" => String::new(),
        steps => format!(r#"{{"name": "bench", "request": [{steps}]}}"#),
    };
    format!(
        r#"{{"id": "bench", "name": "Bench", "apiVersion": "1.0", "definitionVersion": "4.0.0", "type": "proxy",
        "listeners": [{{"type": "http", "paths": [{{"path": "/bench"}}], "entrypoints": [{{"type": "http-proxy"}}]}}],
        "endpointGroups": [{{"name": "default", "type": "http-proxy", "endpoints": [
            {{"name": "upstream", "type": "http-proxy", "configuration": {{"target": "http://{upstream}"}}}}]}}],
        "plans": [{{"id": "plan", "name": "Plan", "security": {{"type": "{security}"}}, "status": "published"}}],
        "properties": [{{"key": "token", "value": "0123456789abcdef0123456789abcdef"}}],
        "resources": [{resources}], "flows": [{flows}]}}"#
    )
}

//! A running system in one workload, and its timed runs.

use std::{cell::Cell, fs, net::SocketAddr, path::PathBuf, time::Duration};

use anyhow::{Context as _, ensure};
use tidegate_testkit::eventually;

use super::{
    edge::Edge,
    h2load::{self, Summary},
    load::{Run, Target},
    setup::{KEY, KEY_HEADER, Setup},
    workload::Workload,
};
use crate::{
    peer::Peer,
    process,
    rounds::{Benchmark, Measurement, percentile},
};

/// Requests per second of a run with new connections. h2load can hang if such a run ends at a time instead.
const CONNECTIONS_PER_SECOND: u32 = 1_500;
/// Time for buffered records to reach the access log.
const LOG_TIMEOUT: Duration = Duration::from_secs(10);

/// What serves the requests; stopped when dropped.
#[derive(Debug)]
pub(super) enum Server {
    Edge(Box<Edge>),
    Peer(Peer),
    /// It checks no credentials, and keeps no log.
    Relay(Peer),
}

/// A system with its load.
#[derive(Debug)]
pub(super) struct Contender<'a> {
    pub name: String,
    pub setup: Setup<'a>,
    pub server: Server,
    /// Requests of all runs.
    pub requests: Cell<f64>,
    address: SocketAddr,
    pid: u32,
    log: PathBuf,
    /// Length of a run.
    seconds: u32,
    /// CPU time of the process at the end of the last run.
    cpu_us: Cell<f64>,
}

impl<'a> Contender<'a> {
    pub(super) fn new(
        name: &str,
        setup: Setup<'a>,
        server: Server,
        seconds: u32,
    ) -> anyhow::Result<Self> {
        let (address, pid, log) = match &server {
            Server::Edge(edge) => {
                let listener = if setup.workload == Workload::PassThrough {
                    "http"
                } else {
                    "https"
                };
                (
                    edge.system.address("edges", 0, listener)?,
                    edge.system.pid("edge-1")?,
                    edge.access_log(),
                )
            }
            Server::Peer(peer) | Server::Relay(peer) => (
                peer.address(),
                peer.pid()?,
                peer.folder().join("access.log"),
            ),
        };
        let (requests, cpu_us) = Default::default();
        Ok(Self {
            name: name.to_owned(),
            setup,
            server,
            requests,
            address,
            pid,
            log,
            seconds,
            cpu_us,
        })
    }

    /// Whether it checks credentials, adds a header and keeps an access log.
    pub(super) fn has_policies(&self) -> bool {
        self.setup.workload != Workload::PassThrough && !matches!(self.server, Server::Relay(_))
    }

    /// Returns the URL of a path below the API.
    pub(super) fn url(&self, path: &str) -> String {
        let scheme = if self.setup.workload == Workload::PassThrough {
            "http"
        } else {
            "https"
        };
        format!("{scheme}://{}/bench/{path}", self.address)
    }

    /// Returns the URL that the load requests.
    pub(super) fn timed_url(&self) -> String {
        self.url(if self.setup.workload == Workload::Large {
            "files/large"
        } else {
            ""
        })
    }

    fn run(&self) -> anyhow::Result<Run> {
        let target = Target::at(&self.name, self.timed_url(), self.pid).lasting(self.seconds);
        match self.setup.workload {
            Workload::PassThrough => target.run(),
            Workload::Production => target.with_header(KEY_HEADER, KEY).run(),
            Workload::Jwt => target
                .with_tokens(self.setup.credentials.file("tokens"))
                .run(),
            Workload::Large => target
                .with_header(KEY_HEADER, KEY)
                .with_connections(16)
                .run(),
            Workload::Http2 => {
                self.run_h2load(&["-c8", "-m8", "-D", &self.seconds.to_string()], "h2")
            }
            // wrk would resume its sessions.
            Workload::Connections => {
                let (before, count) = (
                    accepted_connections()?,
                    self.seconds * CONNECTIONS_PER_SECOND,
                );
                let run = self.run_h2load(
                    &[
                        "--h1",
                        "-c16",
                        "-H",
                        "Connection: close",
                        "-n",
                        &count.to_string(),
                    ],
                    "http/1.1",
                )?;
                ensure!(
                    accepted_connections()? - before >= run.requests,
                    "connections were reused"
                );
                Ok(run)
            }
        }
    }

    fn run_h2load(&self, load: &[&str], protocol: &str) -> anyhow::Result<Run> {
        let mut command = h2load::command();
        command
            .args(load)
            .args(["-H", &format!("{KEY_HEADER}: {KEY}")]);
        let (summary, times_ms) = Summary::with_latencies(command.arg(self.timed_url()))?;
        for line in [
            "TLS Protocol: TLSv1.3",
            &format!("Application protocol: {protocol}"),
        ] {
            ensure!(summary.0.contains(line), "no {line:?} in {}", summary.0);
        }

        Ok(Run {
            requests: summary.number(" succeeded,")?,
            per_second: summary.number(" req/s,")?,
            p50_ms: percentile(&times_ms, 50),
            p99_ms: percentile(&times_ms, 99),
        })
    }

    /// Waits until the access log has a line for each request, and empties it.
    fn drain_log(&self, requests: f64) -> anyhow::Result<()> {
        eventually(
            "a line of the access log for each request",
            LOG_TIMEOUT,
            || {
                let lines = fs::read(&self.log)?
                    .iter()
                    .filter(|byte| **byte == b'\n')
                    .count();
                Ok(lines as f64 >= requests)
            },
        )?;
        Ok(fs::File::options()
            .write(true)
            .open(&self.log)?
            .set_len(0)?)
    }
}

impl Benchmark for Contender<'_> {
    fn name(&self) -> &str {
        &self.name
    }

    /// Counts the CPU time since the previous run, so that deferred work, such as sending analytics, is included.
    fn measure(&self) -> anyhow::Result<Measurement> {
        let context = || format!("{} in {}", self.name, self.setup.workload.title());
        let run = self.run().with_context(context)?;
        if self.has_policies() {
            self.drain_log(run.requests).with_context(context)?;
        }
        self.requests.set(self.requests.get() + run.requests);
        let now = process::cpu_us(self.pid)?;
        Ok(run.measurement(now - self.cpu_us.replace(now)))
    }
}

/// Returns the number of TCP connections that this machine has accepted.
fn accepted_connections() -> anyhow::Result<f64> {
    let text = fs::read_to_string("/proc/net/snmp")?;
    let mut lines = text.lines().filter(|line| line.starts_with("Tcp:"));
    let (names, values) = lines
        .next()
        .zip(lines.next())
        .context("no TCP statistics")?;
    let mut fields = names.split(' ').zip(values.split(' '));
    let (_, value) = fields
        .find(|(name, _)| *name == "PassiveOpens")
        .context("no PassiveOpens")?;
    Ok(value.parse()?)
}

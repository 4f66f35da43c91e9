//! The results of the HTTP gateway as a section.

use std::{
    fmt::Write as _,
    io::{self, Write as _},
    process::Command,
};

use super::{
    chart::{self, Panel},
    compare::Options,
    envoy, nginx,
    setup::TOKENS,
    workload::{Rival, Workload},
};
use crate::{
    page,
    peer::version,
    rounds::{Measurement, Series},
};

const CHART: &str = "http.svg";

/// The measurements of one workload.
#[derive(Debug)]
pub(super) struct Results {
    pub workload: Workload,
    pub rivals: Vec<Rival>,
    /// Of Tidegate, of each rival, and of the twin of the first rival.
    pub series: Vec<Series>,
    /// CPU time of Tidegate's control-plane node per request, idle time included.
    pub node_cpu_us: f64,
}

impl Results {
    fn rivals(&self) -> impl Iterator<Item = (Rival, &Series)> {
        self.rivals.iter().copied().zip(&self.series[1..])
    }

    fn write_rows(&self, page: &mut String) -> std::fmt::Result {
        let mut row = |workload: &str, series: &Series, suffix: &str, ratio: &str| {
            writeln!(
                page,
                "| {workload} | {}{suffix} | {:.1} | {ratio} | {:.0} | {:.1} |",
                series.name,
                series.median(cpu),
                series.median(|measured| measured.per_second),
                series.median(|measured| measured.p99_ms),
            )
        };
        let (ours, first) = (&self.series[0], &self.series[1]);
        row(self.workload.title(), ours, "", "")?;
        for (_, series) in self.rivals() {
            row("", series, "", &ours.against(series).cpu_ratio())?;
        }
        let twin = &self.series[self.series.len() - 1];
        row("", twin, " (twin)", &twin.against(first).cpu_ratio())
    }

    fn panel(&self) -> Panel<'_> {
        let peers = self.rivals().filter(|(rival, _)| rival.is_peer());
        let all = self
            .series
            .iter()
            .take(1)
            .chain(peers.map(|(_, series)| series));
        Panel {
            title: self.workload.title(),
            bars: all
                .map(|series| (series.name.as_str(), series.median(cpu)))
                .collect(),
        }
    }
}

fn cpu(measured: &Measurement) -> f64 {
    measured.cpu_us
}

/// Prints the table of a partial run.
pub(super) fn print(all: &[Results]) -> anyhow::Result<()> {
    let run_info = page::run_info()?;
    Ok(write!(io::stdout(), "On {run_info}.\n\n{}", table(all)?)?)
}

/// Prints the results, and writes them into `results.md` and the chart.
pub(super) fn publish(all: &[Results], options: &Options) -> anyhow::Result<()> {
    let panels: Vec<_> = all.iter().map(Results::panel).collect();
    page::write_beside(CHART, &chart::draw(&panels)?)?;
    let Options {
        rounds, seconds, ..
    } = options;
    let section = format!(
        "`make bench SUBJECT=http` on {}.\n\
         Beside nginx {}, HAProxy {} and Envoy {}, each with one worker.\n\n\
         ![CPU time per request of Tidegate and its peers in each workload]({CHART})\n\n\
         {}\n\
         Medians of {rounds} rounds. A round runs all systems for about {seconds} s each, and again in reverse order. CPU time includes the pauses.\n\
         The bare relay decrypts with the same TLS library and copies bytes, with one upstream connection for each client.\n\n\
         | Workload | Configuration | Load |\n| --- | --- | --- |\n\
         | Pass-through | no TLS, policy or access log; Tidegate uses its fast path, with analytics | wrk, 64 connections, responses of 1 KiB |\n\
         | Production | TLS, API key, rate limit, an added header, a request ID, a JSON access log in a file | the same |\n\
         | JWT | production with RS256 instead of the key | the same, with {TOKENS} tokens in turn |\n\
         | HTTP/2 | production | h2load, 8 connections with 8 streams each |\n\
         | 1 MiB body | production; nginx and HAProxy have larger buffers | wrk, 16 connections, responses of 1 MiB |\n\
         | New connections | production | h2load, 16 clients, a full handshake for each request |\n\n\
         TLS is 1.3 with AES-128-GCM, X25519 and an ECDSA P-256 certificate; the upstream has HTTP/1.1 without TLS. Each system is\n\
         first checked for the body, the header, and the rejection of wrong credentials and of requests over a limit. After each\n\
         run, its log must have a line for every request. The peers' configurations (`benches/peers`) differ where they must:\n\n\
         | | Tidegate | nginx | HAProxy | Envoy |\n| --- | --- | --- | --- | --- |\n\
         | Rate limit | distributed, per subscription | local, per client | local, per client | local, one bucket |\n\
         | API key | looked up by its HMAC | looked up as text | looked up as text | looked up as text |\n\
         | JWT | verified, then cached | only in the commercial edition | verified on every request | verified, then cached |\n\
         | Access log | buffered | buffered, with constant IDs | a write per line, with constant IDs | buffered, with constant IDs |\n\
         | Analytics | counts and sampled records, sent to the node | none | none | none |\n",
        page::run_info()?,
        nginx_version()?,
        version(Command::new("haproxy").arg("-v"))?,
        envoy_version()?,
        table(all)?,
    );
    page::publish("HTTP requests", &section)
}

fn table(all: &[Results]) -> anyhow::Result<String> {
    let mut page = "| Workload | System | CPU µs per request | Tidegate's CPU time over it; for a twin, its own over its peer's | requests/s | p99 ms |\n\
                    | --- | --- | --- | --- | --- | --- |\n"
        .to_owned();
    for results in all {
        results.write_rows(&mut page)?;
    }
    if let Some(production) = all
        .iter()
        .find(|results| results.workload == Workload::Production)
    {
        writeln!(
            page,
            "\nIn production, Tidegate's control-plane node takes another {:.1} µs per request, its idle time included.",
            production.node_cpu_us
        )?;
    }
    Ok(page)
}

pub(crate) fn envoy_version() -> anyhow::Result<String> {
    version(Command::new(envoy::program()).arg("--version"))
}

pub(crate) fn nginx_version() -> anyhow::Result<String> {
    version(Command::new(nginx::peer_program()).arg("-v"))
}

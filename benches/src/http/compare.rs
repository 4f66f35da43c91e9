//! Starts, checks and times the systems of each workload.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::symlink,
    path::{Path, PathBuf},
};

use anyhow::{Context as _, ensure};
use clap::ValueEnum as _;
use tempfile::TempDir;

use super::{
    check,
    contender::{Contender, Server},
    edge::Edge,
    envoy, haproxy, nginx, redis, relay,
    report::{self, Results},
    setup::{Credentials, Setup},
    workload::{LARGE_BODY_BYTES, Rival, Workload},
};
use crate::{
    peer::Peer,
    process,
    rounds::{self, Benchmark},
};

/// Requests per minute, which no run reaches.
pub(super) const LIMIT: u32 = 100_000_000;

/// Options of the comparison.
#[derive(Debug, clap::Args)]
pub(super) struct Options {
    /// Workloads, comma-separated (default: all). The results are then only printed
    #[arg(long, value_delimiter = ',')]
    workloads: Vec<Workload>,
    /// Systems to compare with, comma-separated (default: all). The results are then only printed
    #[arg(long, value_delimiter = ',')]
    peers: Vec<Rival>,
    /// Rounds, each with two runs of every system
    #[arg(long, default_value_t = 7, value_parser = clap::value_parser!(u8).range(1..))]
    pub rounds: u8,
    /// Length of a run
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u32).range(1..=60))]
    pub seconds: u32,
    /// Another build of tidegate-edge to compare with. The results are then only printed
    #[arg(long, value_name = "FILE")]
    other_edge: Option<PathBuf>,
}

impl Options {
    fn rivals(&self, workload: Workload) -> Vec<Rival> {
        let is_chosen = |rival: &Rival| match rival {
            _ if !self.peers.is_empty() => self.peers.contains(rival),
            Rival::Other => self.other_edge.is_some(),
            Rival::Relay | Rival::Redis => workload == Workload::Production,
            Rival::Nginx | Rival::Haproxy | Rival::Envoy => true,
        };
        let all = Rival::value_variants().iter().copied();
        all.filter(is_chosen)
            .filter(|rival| rival.can_run(workload))
            .collect()
    }
}

/// Starts and checks every system, and compares them if `is_timed`.
pub(super) fn run(options: &Options, programs: &Path, is_timed: bool) -> anyhow::Result<()> {
    let workloads = match options.workloads.as_slice() {
        [] => Workload::value_variants(),
        chosen => chosen,
    };

    let systems = Systems {
        options,
        programs,
        other: options
            .other_edge
            .as_deref()
            .map(|edge| with_edge(edge, programs))
            .transpose()?,
        redis: redis::start()?,
    };
    let credentials = Credentials::generate()?;
    let upstream = nginx::start_site(&[("large", LARGE_BODY_BYTES)])?;
    let mut all = Vec::new();
    for &workload in workloads {
        writeln!(io::stderr(), "{}", workload.title())?;
        let setup = Setup {
            workload,
            upstream: upstream.address(),
            credentials: &credentials,
            limit: LIMIT,
        };
        let rivals = options.rivals(workload);
        ensure!(
            !rivals.is_empty(),
            "none of --peers can run {}",
            workload.title()
        );
        if matches!(workload, Workload::Production | Workload::Jwt) {
            systems.check_rate_limits(setup, &rivals)?;
        }
        // The last one is the twin of the first rival.
        let kinds = [None]
            .into_iter()
            .chain(rivals.iter().chain(rivals.first()).copied().map(Some));
        let contenders: Vec<_> = kinds
            .map(|kind| systems.start(kind, setup))
            .collect::<anyhow::Result<_>>()?;
        for contender in &contenders {
            check::responses(contender).with_context(|| contender.name.clone())?;
        }
        if is_timed {
            all.push(measure(&contenders, rivals, options.rounds)?);
        }
    }
    match (
        is_timed,
        options.workloads.is_empty() && options.peers.is_empty() && options.other_edge.is_none(),
    ) {
        (false, _) => Ok(()),
        (true, false) => report::print(&all),
        (true, true) => report::publish(&all, options),
    }
}

/// Times Tidegate, the rivals and the twin, which `contenders` has in this order.
fn measure(
    contenders: &[Contender<'_>],
    rivals: Vec<Rival>,
    rounds: u8,
) -> anyhow::Result<Results> {
    let ours = contenders.first().context("there are no systems")?;
    let Server::Edge(edge) = &ours.server else {
        anyhow::bail!("the first system is not Tidegate")
    };
    let node = edge.system.pid("control-1")?;
    let before = process::cpu_us(node)?;
    let benchmarks: Vec<&dyn Benchmark> =
        contenders.iter().map(|one| one as &dyn Benchmark).collect();
    let series = rounds::interleave(&benchmarks, rounds.into())?;
    let workload = ours.setup.workload;
    if workload != Workload::PassThrough {
        edge.check_control_plane()?;
    }
    let node_cpu_us = (process::cpu_us(node)? - before) / ours.requests.get();
    Ok(Results {
        workload,
        rivals,
        series,
        node_cpu_us,
    })
}

/// Starts systems.
struct Systems<'a> {
    options: &'a Options,
    programs: &'a Path,
    /// The same programs with the other edge.
    other: Option<TempDir>,
    redis: Peer,
}

impl Systems<'_> {
    /// Starts a rival, or else Tidegate.
    fn start<'a>(&self, rival: Option<Rival>, setup: Setup<'a>) -> anyhow::Result<Contender<'a>> {
        let edge = |programs: &Path, environment: &[(&str, &str)]| {
            let edge = Edge::start(
                programs,
                setup.workload != Workload::PassThrough,
                environment,
            )?;
            edge.deploy(&setup)?;
            anyhow::Ok(Server::Edge(Box::new(edge)))
        };
        let server = match rival {
            None => edge(self.programs, &[])?,
            Some(Rival::Other) => edge(
                self.other
                    .as_ref()
                    .context("--peers other needs --other-edge")?
                    .path(),
                &[],
            )?,
            Some(Rival::Relay) => Server::Relay(relay::start(&setup)?),
            Some(Rival::Redis) => {
                let url = format!("redis://{}", self.redis.address());
                edge(
                    self.programs,
                    &[
                        ("TIDEGATE_RATE_LIMIT_STORE", "redis"),
                        ("TIDEGATE_RATE_LIMIT_REDIS", &url),
                    ],
                )?
            }
            Some(Rival::Nginx) => Server::Peer(nginx::start_peer(&setup)?),
            Some(Rival::Haproxy) => Server::Peer(haproxy::start_peer(&setup)?),
            Some(Rival::Envoy) => Server::Peer(envoy::start_peer(&setup)?),
        };
        Contender::new(
            rival.map_or("Tidegate", Rival::name),
            setup,
            server,
            self.options.seconds,
        )
    }

    /// Starts Tidegate and each peer with a low limit, because the timed runs never reach theirs.
    fn check_rate_limits(&self, setup: Setup<'_>, rivals: &[Rival]) -> anyhow::Result<()> {
        let peers = rivals.iter().copied().filter(|rival| rival.is_peer());
        for kind in peers.map(Some).chain([None]) {
            let contender = self.start(
                kind,
                Setup {
                    limit: check::LOW_LIMIT,
                    ..setup
                },
            )?;
            check::rate_limit(&contender)
                .with_context(|| format!("the limit of {}", contender.name))?;
        }
        Ok(())
    }
}

/// Returns a folder in which `tidegate dev` finds another edge.
pub(crate) fn with_edge(edge: &Path, programs: &Path) -> anyhow::Result<TempDir> {
    let edge = edge
        .canonicalize()
        .with_context(|| format!("--other-edge {}", edge.display()))?;
    let folder = tempfile::tempdir()?;
    // It looks beside its own file, after following links.
    fs::copy(programs.join("tidegate"), folder.path().join("tidegate"))?;
    symlink(
        programs.join("tidegate-control"),
        folder.path().join("tidegate-control"),
    )?;
    symlink(edge, folder.path().join("tidegate-edge"))?;
    Ok(folder)
}

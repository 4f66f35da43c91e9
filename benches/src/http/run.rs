//! Selects and runs the HTTP benchmarks.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::{
    edge::Edge, envoy, haproxy, instructions, load::Target, nginx, pingora, redis, report, tracing,
};
use crate::{
    peer::Peer,
    rounds::{Benchmark as _, Comparison},
};

/// Size of the response body, in bytes.
pub(super) const BODY_BYTES: usize = 1024;
/// Rounds of a comparison.
const ROUNDS: usize = 7;
/// Rounds against nginx, which the goals are defined by. After seven rounds nginx can still differ
/// from itself by 5 %.
const NGINX_ROUNDS: usize = 21;

/// Alternative to the comparison.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Task {
    /// Only check that every proxy responds correctly
    Check,
    /// Counts the instructions of a request
    Instructions,
    /// Compare the CPU time that tracing adds to Tidegate and to Envoy
    Tracing,
    /// Generate load on the binaries in a directory, for profile-guided optimisation
    Train {
        /// Directory with the binaries.
        folder: PathBuf,
    },
}

pub(crate) fn run(task: Option<Task>) -> anyhow::Result<()> {
    match task {
        None => compare(true),
        Some(Task::Check) => compare(false),
        Some(Task::Instructions) => instructions::count(),
        Some(Task::Tracing) => tracing::compare(),
        Some(Task::Train { folder }) => train(&folder),
    }
}

/// Generates load on the binaries in `folder`; the edge writes its PGO profile on exit. The
/// compiler treats code that this does not exercise as cold and optimises it for size.
fn train(folder: &Path) -> anyhow::Result<()> {
    let upstream = nginx::start_upstream(BODY_BYTES)?;
    let edge = Edge::start(path_text(&folder.join("tidegate"))?, upstream.address())?;
    for target in [&edge.plain, &edge.with_policies] {
        target.check(BODY_BYTES)?;
        target.measure()?;
    }
    edge.encrypted.measure()?;
    edge.encrypted.load_over_http2()
}

pub(super) fn path_text(path: &Path) -> anyhow::Result<&str> {
    path.to_str().context("the path is UTF-8")
}

/// Starts and checks every proxy, then compares them if `is_timed`.
fn compare(is_timed: bool) -> anyhow::Result<()> {
    let program = std::env::current_exe()?.with_file_name("tidegate");
    let upstream = nginx::start_upstream(BODY_BYTES)?;
    let twin = nginx::start_proxy(upstream.address())?;
    let peers = [
        ("nginx, proxy_pass", nginx::start_proxy(upstream.address())?),
        ("HAProxy", haproxy::start_proxy(upstream.address())?),
        ("Envoy", envoy::start_proxy(upstream.address())?),
        ("Pingora", pingora::start_proxy(upstream.address())?),
    ];

    let program = path_text(&program)?;
    let edge = Edge::start(program, upstream.address())?;
    let redis = redis::start()?;
    let counted = Edge::start_with_redis(program, upstream.address(), redis.address())?;
    let counted = counted
        .with_policies
        .with_name("Tidegate, the same with the limit in Redis");
    let target =
        |name: &str, peer: &Peer| anyhow::Ok(Target::new(name, peer.address(), "/", peer.pid()?));
    let twin = target("nginx, proxy_pass (twin)", &twin)?;
    let direct = target("direct (no proxy)", &upstream)?;
    let peers = peers.iter().map(|(name, peer)| target(name, peer));
    let peers: Vec<Target> = peers.collect::<anyhow::Result<_>>()?;

    for target in [&edge.plain, &edge.with_policies, &counted, &twin, &direct]
        .into_iter()
        .chain(&peers)
    {
        target.check(BODY_BYTES)?;
    }
    if !is_timed {
        return Ok(());
    }
    let mut comparisons = measure(&edge, &twin, &peers)?;
    comparisons.push(Comparison::run(&edge.with_policies, &counted, ROUNDS)?);
    let floor = direct.measure()?;
    report::publish(&comparisons, &floor)
}

/// Compares Tidegate with each peer. Policy cost and noise are measured against the first peer.
fn measure(edge: &Edge, twin: &Target, peers: &[Target]) -> anyhow::Result<Vec<Comparison>> {
    let (first, others) = peers.split_first().context("there is a first peer")?;
    let mut comparisons = Vec::new();
    for side in [&edge.plain, &edge.with_policies, twin] {
        comparisons.push(Comparison::run(side, first, NGINX_ROUNDS)?);
    }
    for peer in others {
        comparisons.push(Comparison::run(&edge.plain, peer, ROUNDS)?);
    }
    Ok(comparisons)
}

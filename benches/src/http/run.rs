//! Selects and runs the HTTP benchmarks.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

use super::{
    edge::Edge, envoy, haproxy, instructions, load::Target, nginx, pingora, redis, report,
};
use crate::{
    peer::Peer,
    rounds::{Comparison, Side as _},
};

/// Size of the response body, in bytes.
pub(super) const BODY_BYTES: usize = 1024;
/// Rounds of a comparison.
const ROUNDS: usize = 7;
/// Rounds of one with nginx, by which the goals are judged: after seven, nginx may still differ from itself by 5 %.
const ROUNDS_OF_GOALS: usize = 21;

/// What is done instead of a comparison.
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Task {
    /// Only makes sure that every side answers as it should
    Check,
    /// Counts the instructions of a request
    Instructions,
    /// Puts load on the programs in a folder, for the profile that a release is compiled with
    Train {
        /// Where the programs are.
        folder: PathBuf,
    },
}

pub(crate) fn run(task: Option<Task>) -> anyhow::Result<()> {
    match task {
        None => compare(true),
        Some(Task::Check) => compare(false),
        Some(Task::Instructions) => instructions::count(),
        Some(Task::Train { folder }) => train(&folder),
    }
}

/// Puts load on the programs in `folder`; their edge writes its profile when it stops. What this leaves out, the compiler
/// takes for rare and makes small rather than fast.
fn train(folder: &Path) -> anyhow::Result<()> {
    let upstream = nginx::answering(BODY_BYTES)?;
    let edge = Edge::start(path_text(&folder.join("tidegate"))?, upstream.address())?;
    for target in [&edge.plain, &edge.governed] {
        target.check(BODY_BYTES)?;
        target.measure()?;
    }
    edge.encrypted.measure()?;
    edge.encrypted.load_over_http2()
}

fn path_text(path: &Path) -> anyhow::Result<&str> {
    path.to_str().context("the path is UTF-8")
}

/// Starts every side and makes sure that it works; compares them if `is_timed`.
fn compare(is_timed: bool) -> anyhow::Result<()> {
    let program = std::env::current_exe()?.with_file_name("tidegate");
    let upstream = nginx::answering(BODY_BYTES)?;
    let twin = nginx::proxying(upstream.address())?;
    let peers = [
        ("nginx, proxy_pass", nginx::proxying(upstream.address())?),
        ("HAProxy", haproxy::proxying(upstream.address())?),
        ("Envoy", envoy::proxying(upstream.address())?),
        ("Pingora", pingora::proxying(upstream.address())?),
    ];

    let program = path_text(&program)?;
    let edge = Edge::start(program, upstream.address())?;
    let redis = redis::counting()?;
    let counted = Edge::start_with_redis(program, upstream.address(), redis.address())?;
    let counted = counted
        .governed
        .called("Tidegate, the same with the limit in Redis");
    let target =
        |name: &str, peer: &Peer| anyhow::Ok(Target::new(name, peer.address(), "/", peer.pid()?));
    let twin = target("nginx, proxy_pass (twin)", &twin)?;
    let direct = target("direct (no proxy)", &upstream)?;
    let peers = peers.iter().map(|(name, peer)| target(name, peer));
    let peers: Vec<Target> = peers.collect::<anyhow::Result<_>>()?;

    for target in [&edge.plain, &edge.governed, &counted, &twin, &direct]
        .into_iter()
        .chain(&peers)
    {
        target.check(BODY_BYTES)?;
    }
    if !is_timed {
        return Ok(());
    }
    let mut comparisons = measure(&edge, &twin, &peers)?;
    comparisons.push(Comparison::run(&edge.governed, &counted, ROUNDS)?);
    let floor = direct.measure()?;
    report::publish(&comparisons, &floor)
}

/// Tidegate against each peer, and what its policies and the machine's noise cost against the first.
fn measure(edge: &Edge, twin: &Target, peers: &[Target]) -> anyhow::Result<Vec<Comparison>> {
    let (first, others) = peers.split_first().context("there is a first peer")?;
    let mut comparisons = Vec::new();
    for side in [&edge.plain, &edge.governed, twin] {
        comparisons.push(Comparison::run(side, first, ROUNDS_OF_GOALS)?);
    }
    for peer in others {
        comparisons.push(Comparison::run(&edge.plain, peer, ROUNDS)?);
    }
    Ok(comparisons)
}

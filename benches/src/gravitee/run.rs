//! Runs the comparison with Gravitee.

use std::{
    env,
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::Command,
    time::Instant,
};

use anyhow::Context as _;
use clap::ValueEnum as _;
use tidegate_testkit::{TEST_TIMEOUT, eventually, installed};

use super::{
    jvm::Gravitee,
    load::Load,
    report::{ROUNDS, Results, TITLE, section},
    workload::{NAME, Workload},
};
use crate::{
    http::{Edge, start_site},
    page,
    process::resident_mib,
    programs,
    rounds::Comparison,
};

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Measure one workload, and print its results without saving them
    #[arg(long, value_enum, value_name = "WORKLOAD")]
    only: Option<Workload>,
    /// Gravitee's folder, which is passed to the run in the network namespace
    #[arg(long, hide = true)]
    installation: Option<PathBuf>,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let programs = programs::folder()?;
    let Some(installation) = &arguments.installation else {
        return run_in_namespace(&installed("gravitee")?);
    };
    if let Some(workload) = arguments.only {
        let results = compare(&programs, installation, workload)?;
        return page::print(TITLE, &section(&[results])?);
    }
    let mut results: Vec<Results> = Vec::new();
    for workload in Workload::value_variants() {
        // A workload takes many minutes, so the failure of one must not lose the results of another.
        if !results.is_empty() {
            page::print(TITLE, &section(&results)?)?;
        }
        results.push(compare(&programs, installation, *workload)?);
    }
    page::publish(TITLE, &section(&results)?)
}

/// Starts this command again with only loopback, because Gravitee listens on all addresses and looks for a Kubernetes cluster.
fn run_in_namespace(installation: &Path) -> anyhow::Result<()> {
    let script = r#"export PATH="$PATH:/usr/sbin:/sbin" && ip link set lo up && exec "$@""#;
    let error = Command::new("unshare")
        .args(["--net", "sh", "-c", script, "sh"])
        .arg(env::current_exe()?)
        .args(env::args_os().skip(1))
        .arg("--installation")
        .arg(installation)
        .exec();
    Err(error).context("cannot run unshare")
}

/// Each workload gets new processes, so that the JVM compiles for it alone.
fn compare(programs: &Path, installation: &Path, workload: Workload) -> anyhow::Result<Results> {
    let upstream = start_site(&[])?;
    let edge = Edge::start(programs, false, &[])?;
    let system = &edge.system;
    system.deploy("api.json", &workload.definition(upstream.address()))?;
    if let Some(key) = workload.key() {
        system.ok(&["app", "create", NAME])?;
        let subscribe = ["subscription", "create", "--api", NAME, "--plan", NAME];
        system.ok(&[&subscribe[..], &["--app", NAME, "--api-key", key]].concat())?;
    }
    let ours = Load {
        name: "Tidegate",
        address: system.edge(0)?,
        pid: system.pid("edge-1")?,
        workload,
    };
    let wait_for_edge = || eventually("the edge to serve", TEST_TIMEOUT, || Ok(ours.is_served()));
    wait_for_edge()?;
    let (peer, peer_start_up) = Gravitee::start(installation, workload, upstream.address())?;
    ours.check()?;
    peer.load.check()?;

    let warm_up_requests = peer.warm_up()?;
    let comparison = Comparison::run(&ours, &peer.load, ROUNDS)?;
    let memory_mib = (resident_mib(ours.pid)?, resident_mib(peer.load.pid)?);
    ours.check()?;
    peer.load.check()?;
    drop(peer);

    let stopped = system.kill("edge-1")?;
    let start = Instant::now();
    system.restart(&stopped)?;
    wait_for_edge()?;
    let start_up_s = (start.elapsed().as_secs_f64(), peer_start_up.as_secs_f64());
    Ok(Results {
        workload,
        comparison,
        memory_mib,
        start_up_s,
        warm_up_requests,
    })
}

//! Runs the Kafka benchmark.

use std::path::Path;

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use tidegate_testkit::{Kroxylicious, kafka::Listener};

use super::{
    edge::Edge,
    idle::connection_kib,
    load::{RunResult, Target},
    relay::Relay,
    report,
};

/// Sizes of messages in bytes, and how many are sent in a run: enough that the first second, in which clients connect, log in and
/// warm up, does not matter.
pub(super) const MESSAGES: [(usize, usize); 2] = [(1024, 400_000), (100, 2_000_000)];
/// How often each target is measured.
pub(super) const ROUNDS: usize = 5;

/// Results of one target in each round.
#[derive(Debug)]
pub(crate) struct TargetResults {
    pub(super) name: &'static str,
    pub(super) runs: Vec<RunResult>,
}

/// Resident memory per idle connection, in KiB.
#[derive(Debug, Clone, Copy)]
pub(super) struct IdleKib {
    pub(super) plain: f64,
    pub(super) with_policies: f64,
    pub(super) peer: f64,
}

/// Compares all ways to the cluster.
pub(crate) fn run(programs: &Path) -> anyhow::Result<()> {
    // The gateways inherit it.
    let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
    let (relay, kafka) = Relay::start_with_broker()?;
    let direct = Target::new("direct", kafka.bootstrap(Listener::Plaintext));
    let proxy = Kroxylicious::start(&direct.servers)?;
    // Each in an edge of its own, which has no freed memory to use again.
    let plain_kib = connection_kib(&Edge::start(programs, &kafka)?.plain)?;
    let with_policies_kib = connection_kib(&Edge::start(programs, &kafka)?.with_policies)?;
    let edge = Edge::start(programs, &kafka)?;
    let peer = Target {
        pid: Some(proxy.pid()),
        ..Target::new("Kroxylicious, pass-through", proxy.bootstrap())
    };
    let twin = Target::new("direct (twin)", direct.servers.clone());
    let (plain, governed) = (edge.plain.clone(), edge.with_policies.clone());
    let targets = [
        direct,
        twin,
        plain,
        governed,
        relay.target.clone(),
        peer.clone(),
    ];
    let mut results: Vec<TargetResults> = targets
        .iter()
        .map(|target| TargetResults {
            name: target.name,
            runs: Vec::new(),
        })
        .collect();
    peer.warm_up()?;
    // Warm-up run for the JVM's JIT compiler; not counted.
    for target in &targets {
        target.measure(&MESSAGES)?;
    }
    for round in 0..ROUNDS {
        // In alternating order, so that a machine that becomes slower does so for all targets.
        let mut order: Vec<_> = targets.iter().zip(&mut results).collect();
        if round % 2 == 1 {
            order.reverse();
        }
        for (target, results) in order {
            results.runs.push(target.measure(&MESSAGES)?);
        }
    }
    let idle = IdleKib {
        plain: plain_kib,
        with_policies: with_policies_kib,
        // After the load: Java's heap is resident by then, so that garbage does not count.
        peer: connection_kib(&peer)?,
    };
    report::publish(&results, idle)
}

//! Runs the Kafka benchmark.

use tidegate_testkit::kafka::{Kafka, Listener};

use super::{
    edge::Edge,
    kroxylicious,
    load::{RunResult, Target},
    report,
};

/// Sizes of messages in bytes, and how many are sent in a run: enough that the first second, in which clients connect, log in and
/// warm up, does not matter.
pub(super) const MESSAGES: [(usize, usize); 2] = [(1024, 400_000), (100, 2_000_000)];
/// How often each target is measured.
pub(super) const ROUNDS: usize = 5;
/// Topics are deleted soon after they were read, so that the page cache has room for the next ones.
const RETENTION: &str = "log.retention.ms=120000\nlog.retention.check.interval.ms=20000\n";
/// Idle connections whose memory is counted.
pub(super) const CONNECTIONS: usize = 1000;

/// Results of one target in each round.
#[derive(Debug)]
pub(crate) struct TargetResults {
    pub(super) name: &'static str,
    pub(super) runs: Vec<RunResult>,
}

/// Compares all ways to the cluster.
pub(crate) fn run() -> anyhow::Result<()> {
    let kafka = Kafka::start_for_load(&[1], RETENTION)?;
    let edge = Edge::start(&kafka)?;
    let direct = Target::new("direct", kafka.bootstrap(Listener::Plaintext));
    let proxy = kroxylicious::start_proxy(&direct.servers)?;
    let peer = Target {
        pid: Some(proxy.pid()?),
        ..Target::new("Kroxylicious, pass-through", proxy.address().to_string())
    };
    let twin = Target::new("direct (twin)", direct.servers.clone());
    let (plain, governed) = (edge.plain.clone(), edge.with_policies.clone());
    let targets = [direct, twin, plain, governed, peer.clone()];
    let mut results: Vec<TargetResults> = targets
        .iter()
        .map(|target| TargetResults {
            name: target.name,
            runs: Vec::new(),
        })
        .collect();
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
    let kib = [&edge.plain, &peer].map(|target| target.connection_kib(CONNECTIONS));
    let [edge_kib, peer_kib] = kib;
    report::publish(&results, edge_kib?, peer_kib?)
}

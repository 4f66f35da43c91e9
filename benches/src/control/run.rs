//! Selects and runs the control-plane benchmarks.

use std::time::Duration;

use tokio::runtime::Runtime;

use super::{
    access, analytics, capacity, certificates, churn, commits, deployments, edges, failover, quota,
};

/// One part of the measurements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Part {
    /// Writes and linearizable reads against etcd
    Commits,
    /// Propagation latency to many edges, and the cost per edge
    Edges,
    /// Write downtime after the leader is killed
    Failover,
    /// Load time, memory and restarts with many APIs and subscriptions
    Holdings,
    /// Memory of a node and an edge while one API is deployed many times
    Deployments,
    /// Latency of requests while other APIs are deployed
    Churn,
    /// What many certificates add to a handshake and to a deployment
    Certificates,
    /// Share of requests that wait for a distant owner of their counter
    Quota,
    /// Lists of a member, and the cost of the audit log
    Access,
    /// CPU time of a publisher's operations at 200 and 2,000 APIs, and a revocation beside many diffs
    Scale,
    /// The analytics store: taking a day of requests, dashboards and log searches
    Analytics,
}

/// Size of the benchmarks.
#[derive(Debug, clap::Args)]
pub(crate) struct Scale {
    /// Rounds of each comparison
    #[arg(long, default_value_t = 7)]
    rounds: usize,
    /// Numbers of edges to measure with
    #[arg(long, value_delimiter = ',', default_values_t = [1_000, 10_000])]
    edges: Vec<usize>,
    /// Changes to follow on all edges
    #[arg(long, default_value_t = 20)]
    changes: usize,
    /// Times the leader is killed
    #[arg(long, default_value_t = 30)]
    kills: usize,
    /// Number of APIs to load
    #[arg(long, default_value_t = 100_000)]
    apis: usize,
    /// Number of subscriptions to load
    #[arg(long, default_value_t = 1_000_000)]
    subscriptions: usize,
    /// Number of deployments of one API
    #[arg(long, default_value_t = 100_000)]
    deployments: usize,
    /// Number of requests in the embedded analytics store
    #[arg(long, default_value_t = 10_000_000)]
    requests: u64,
    /// Number of requests with which it is compared with OpenSearch; 0 for no comparison
    #[arg(long, default_value_t = 1_000_000)]
    compared_requests: u64,
    /// Timeout for each loading phase, in minutes
    #[arg(long, default_value_t = 5)]
    minutes: u64,
}

/// Runs the given parts, or all if `parts` is empty.
pub(crate) fn run(parts: &[Part], scale: &Scale) -> anyhow::Result<()> {
    let is_selected = |part| parts.is_empty() || parts.contains(&part);
    // TLS connections use the only crypto provider that is compiled in.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let runtime = Runtime::new()?;
    if is_selected(Part::Commits) {
        commits::compare(&runtime, scale.rounds)?;
    }
    if is_selected(Part::Edges) {
        edges::measure(&runtime, &scale.edges, scale.changes)?;
    }
    if is_selected(Part::Failover) {
        failover::measure(&runtime, scale.kills)?;
    }
    if is_selected(Part::Holdings) {
        let limit = Duration::from_secs(60 * scale.minutes);
        capacity::measure(&runtime, scale.apis, scale.subscriptions, limit)?;
    }
    if is_selected(Part::Deployments) {
        deployments::measure(&runtime, scale.deployments)?;
    }
    if is_selected(Part::Churn) {
        churn::measure(&runtime, scale.rounds)?;
    }
    if is_selected(Part::Certificates) {
        certificates::measure(&runtime, scale.rounds)?;
    }
    if is_selected(Part::Quota) {
        quota::measure(&runtime)?;
    }
    if is_selected(Part::Access) {
        access::measure(&runtime, scale.rounds)?;
    }
    if is_selected(Part::Scale) {
        runtime.block_on(super::scale::measure(scale.rounds))?;
    }
    if is_selected(Part::Analytics) {
        analytics::measure(
            &runtime,
            scale.requests,
            scale.compared_requests,
            scale.rounds,
        )?;
    }
    Ok(())
}

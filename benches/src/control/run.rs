//! Selects and runs the control-plane benchmarks.

use std::time::Duration;

use tokio::runtime::Runtime;

use super::{commits, edges, failover, holdings};

/// One part of the measurements.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Part {
    /// Writes and linearizable reads beside etcd
    Commits,
    /// How soon a change is active on many edges, and what they cost
    Edges,
    /// How long writes are out after the leader was killed
    Failover,
    /// Load time, memory and restarts with many APIs and subscriptions
    Holdings,
}

/// How much is measured.
#[derive(Debug, Clone, clap::Args)]
pub(crate) struct Extent {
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
    /// APIs to hold
    #[arg(long, default_value_t = 100_000)]
    apis: usize,
    /// Subscriptions to hold
    #[arg(long, default_value_t = 1_000_000)]
    subscriptions: usize,
    /// Minutes after which a phase of filling is given up
    #[arg(long, default_value_t = 5)]
    minutes: u64,
}

/// Measures some parts; all of them if none is named.
pub(crate) fn run(parts: &[Part], extent: &Extent) -> anyhow::Result<()> {
    let is_wanted = |part| parts.is_empty() || parts.contains(&part);
    // Connections between the programs of one machine, by the one set of cryptography that is compiled in.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    let runtime = Runtime::new()?;
    if is_wanted(Part::Commits) {
        commits::compare(&runtime, extent.rounds)?;
    }
    if is_wanted(Part::Edges) {
        edges::measure(&runtime, &extent.edges, extent.changes)?;
    }
    if is_wanted(Part::Failover) {
        failover::measure(&runtime, extent.kills)?;
    }
    if is_wanted(Part::Holdings) {
        let limit = Duration::from_secs(60 * extent.minutes);
        holdings::measure(&runtime, extent.apis, extent.subscriptions, limit)?;
    }
    Ok(())
}

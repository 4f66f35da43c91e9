//! Measures Tidegate beside its peers on this machine, and writes `benches/results.md`.
//!
//! Two systems are compared in rounds of A B B A, so that a machine that drifts drifts for both. A twin of the peer shows
//! how much of a difference is noise.

mod control;
mod http;
mod kafka;
mod page;
mod peer;
mod process;
mod rounds;

use clap::Parser as _;

/// Measures Tidegate beside its peers on this machine, and writes `benches/results.md`.
#[derive(Debug, clap::Parser)]
#[command(name = "tidegate-benches")]
struct Arguments {
    #[command(subcommand)]
    subject: Subject,
}

#[derive(Debug, clap::Subcommand)]
enum Subject {
    /// The HTTP gateway, beside nginx, HAProxy, Envoy and Pingora
    Http {
        #[command(subcommand)]
        task: Option<http::Task>,
    },
    /// The Kafka gateway, beside the cluster without it and Kroxylicious
    Kafka,
    /// The control plane: beside etcd, with many edges, and with much to hold
    Control {
        /// Parts to measure; all if none is named.
        parts: Vec<control::Part>,
        #[command(flatten)]
        extent: control::Extent,
    },
}

fn main() -> anyhow::Result<()> {
    match Arguments::parse().subject {
        Subject::Http { task } => http::run(task),
        Subject::Kafka => kafka::run(),
        Subject::Control { parts, extent } => control::run(&parts, &extent),
    }
}

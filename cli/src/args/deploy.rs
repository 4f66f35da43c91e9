//! Options of `deploy`, `debug`, `rollback` and `stop`.

use std::path::PathBuf;

use super::{
    deployed::{ResourceRef, WaitArgs},
    rollouts::StrategyArgs,
};

#[derive(Debug, clap::Args)]
#[expect(clippy::struct_excessive_bools, reason = "independent options")]
pub(crate) struct DeployArgs {
    #[command(flatten)]
    pub what: ResourceRef,
    /// Deployment label, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// Deployment message
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    /// Fail unless the draft has this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
    /// Deploy to all edges at once, even if the environment has a default strategy
    #[arg(long, conflicts_with = "strategy")]
    pub no_waves: bool,
    /// Deploy even content that a gate has rolled back
    #[arg(long)]
    pub force: bool,
    /// Accept a change that opens an API
    #[arg(long)]
    pub allow_breaking: bool,
    /// Show what it would break, and change nothing
    #[arg(long, conflicts_with_all = ["wait", "min_edges"])]
    pub dry_run: bool,

    #[command(flatten)]
    pub strategy: StrategyArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DebugArgs {
    /// ID or name
    pub api: String,
    /// File containing a raw HTTP request (METHOD PATH, headers, empty line, body), or - for
    /// standard input
    #[arg(long, short, value_name = "FILE")]
    pub request: PathBuf,
    /// Edge to run the request on; defaults to any connected edge that would receive the API
    #[arg(long)]
    pub edge: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RollbackArgs {
    /// ID or name
    pub api: String,
    /// Deployment number to roll back to, from `tidegate history`
    #[arg(long, value_name = "NUMBER")]
    pub to: u64,
    /// Label of the new deployment, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// Deployment message
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
    /// Accept a change that opens an API
    #[arg(long)]
    pub allow_breaking: bool,
    /// Show what it would break, and change nothing
    #[arg(long, conflicts_with_all = ["wait", "min_edges"])]
    pub dry_run: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct StopArgs {
    #[command(flatten)]
    pub what: ResourceRef,
    /// Accept a change that opens an API
    #[arg(long)]
    pub allow_breaking: bool,
    /// Show what it would break, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

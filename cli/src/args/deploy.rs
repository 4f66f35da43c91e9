//! Options of `deploy`, `debug` and `rollback`.

use std::path::PathBuf;

use super::deployed::{Deployed, WaitArgs};

#[derive(Debug, clap::Args)]
pub(crate) struct DeployArgs {
    #[command(flatten)]
    pub what: Deployed,
    /// Short name of the deployment, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// What it is for
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    /// Refuse unless the draft carries this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DebugArgs {
    /// Id or name
    pub api: String,
    /// File with the request as a client sends it (METHOD PATH, headers, empty line, body), or - for standard input
    #[arg(long, short, value_name = "FILE")]
    pub request: PathBuf,
    /// Edge to run it on; any connected one that would get the API when left out
    #[arg(long)]
    pub edge: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RollbackArgs {
    /// Id or name
    pub api: String,
    /// Deployment to go back to, as in `tidegate history`
    #[arg(long, value_name = "NUMBER")]
    pub to: u64,
    /// Short name of the new deployment, at most 32 characters
    #[arg(long, value_name = "TEXT")]
    pub label: Option<String>,
    /// What it is for
    #[arg(long, value_name = "TEXT")]
    pub message: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

//! Options of the commands that apply, compare and delete resources.

use std::path::PathBuf;

use super::deployed::WaitArgs;
use crate::commands::kinds::{self, Kind};

#[derive(Debug, Default, clap::Args)]
#[group(required = true, multiple = true)]
pub(crate) struct FilesArgs {
    /// File, directory, or - for standard input; may be given several times
    #[arg(long = "file", short, value_name = "PATH")]
    pub files: Vec<PathBuf>,
    /// The same without --file, so that -f *.yaml works
    #[arg(value_name = "PATH")]
    pub more: Vec<PathBuf>,
}

/// Whose files they are.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ManagedArgs {
    /// Whose files these are, such as the name of a repository; noted on what they describe
    #[arg(long, value_name = "NAME")]
    pub managed_by: Option<String>,
    /// Delete what is managed by the same and is in none of the files; applications stay
    #[arg(long, requires = "managed_by")]
    pub prune: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// What it is
    #[arg(value_parser = kinds::parser(|_| true))]
    pub kind: &'static Kind,
    /// Id or name
    pub name: String,
    /// Close plans and subscriptions of an API first
    #[arg(long)]
    pub close_plans: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DiffArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// End with 4 when there are differences, for scripts that look for them
    #[arg(long)]
    pub exit_code: bool,
}

#[derive(Debug, clap::Args)]
#[command(
    mut_arg("wait", |arg| arg.requires("deploy").conflicts_with("dry_run")),
    mut_arg("min_edges", |arg| arg.requires("deploy").conflicts_with("dry_run"))
)]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// Validate and show the outcome without storing anything
    #[arg(long)]
    pub dry_run: bool,
    /// Deploy everything after storing it
    #[arg(long)]
    pub deploy: bool,
    /// Label of the deployments, at most 32 characters
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub label: Option<String>,
    /// Message of the deployments
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub message: Option<String>,
    /// Refuse unless the stored API carries this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

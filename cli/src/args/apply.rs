//! Options of the commands that get, apply, compare and delete resources.

use std::path::PathBuf;

use super::deployed::WaitArgs;
use crate::commands::{client::Kind, kinds};

#[derive(Debug, Default, clap::Args)]
#[group(required = true, multiple = true)]
pub(crate) struct FilesArgs {
    /// File, directory, or - for standard input; can be repeated
    #[arg(long = "file", short, value_name = "PATH")]
    pub files: Vec<PathBuf>,
    /// More paths, so that -f *.yaml works
    #[arg(value_name = "PATH")]
    pub more: Vec<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct LintArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    /// Exit with 1 for any warning too
    #[arg(long)]
    pub strict: bool,
    /// Also warn of each part that behaves differently than in the previous release
    #[arg(long)]
    pub upgrade: bool,
}

/// Ownership and pruning options.
#[derive(Debug, Default, clap::Args)]
pub(crate) struct ManagedArgs {
    /// Owner to record on the resources, such as a repository name
    #[arg(long, value_name = "NAME")]
    pub managed_by: Option<String>,
    /// Delete resources with the same --managed-by that are not in the files, except applications
    #[arg(long, requires = "managed_by")]
    pub prune: bool,
    /// Let the files describe applications that other users own
    #[arg(long)]
    pub adopt: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct GetArgs {
    /// Resource kind
    #[arg(value_parser = kinds::parser(|_| true))]
    pub kind: &'static Kind,
    /// ID or name; lists all if omitted
    pub name: Option<String>,
    /// Only the APIs in the category with this key, name or ID
    #[arg(long, conflicts_with = "name")]
    pub category: Option<String>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DeleteArgs {
    /// Resource kind
    #[arg(value_parser = kinds::parser(|_| true))]
    pub kind: &'static Kind,
    /// ID or name
    pub name: String,
    /// Close plans and subscriptions of an API first
    #[arg(long)]
    pub close_plans: bool,
    /// Show what it would break, and change nothing
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct DiffArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// Compare files that are too large for one transaction
    #[arg(long)]
    pub batch: bool,
    /// Exit with code 4 if there are differences
    #[arg(long)]
    pub exit_code: bool,
    /// Compare with what edges run, instead of the stored drafts
    #[arg(long)]
    pub live: bool,
    /// How to print the differences and findings
    #[arg(long, value_name = "FORMAT", value_enum, ignore_case = true, default_value_t = DiffFormat::Text)]
    pub format: DiffFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum DiffFormat {
    /// For a terminal
    Text,
    /// For a comment on a pull request
    Markdown,
}

#[derive(Debug, Default, clap::Args)]
#[command(
    mut_arg("wait", |arg| arg.requires("deploy").conflicts_with("dry_run")),
    mut_arg("min_edges", |arg| arg.requires("deploy").conflicts_with("dry_run"))
)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of its own")]
pub(crate) struct ApplyArgs {
    #[command(flatten)]
    pub files: FilesArgs,
    #[command(flatten)]
    pub managed: ManagedArgs,
    /// Validate and show the result without storing anything
    #[arg(long)]
    pub dry_run: bool,
    /// Validate all, store in several transactions, and prune last
    #[arg(long)]
    pub batch: bool,
    /// Accept a change that opens an API or locks clients out
    #[arg(long)]
    pub allow_breaking: bool,
    /// Deploy everything after storing it
    #[arg(long)]
    pub deploy: bool,
    /// Deploy to all edges at once, even if the environment has a default strategy
    #[arg(long, requires = "deploy")]
    pub no_waves: bool,
    /// Deploy even content that a gate has rolled back
    #[arg(long, requires = "deploy")]
    pub force: bool,
    /// Label of the deployments, at most 32 characters
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub label: Option<String>,
    /// Message of the deployments
    #[arg(long, value_name = "TEXT", requires = "deploy")]
    pub message: Option<String>,
    /// Fail unless the stored API has this etag
    #[arg(long, value_name = "ETAG")]
    pub if_match: Option<String>,
    #[command(flatten)]
    pub wait: WaitArgs,
}

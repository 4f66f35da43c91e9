//! Definitions made of other documents, and written as them.

use std::path::PathBuf;

use super::command::Spelling;
use crate::commands::kinds::{self, Kind};

#[derive(Debug, clap::Args)]
pub(crate) struct ImportArgs {
    /// Document of OpenAPI 3 or Swagger 2.0, or - for standard input
    pub file: PathBuf,
    /// Path where callers reach the API; that of the server when left out
    #[arg(long, value_name = "PATH")]
    pub context_path: Option<String>,
    /// URL that requests are sent to; the first server of the document when left out
    #[arg(long, value_name = "URL")]
    pub target: Option<String>,
    /// Add an empty flow for each path and method
    #[arg(long)]
    pub with_flows: bool,
    /// Check requests and responses against the document
    #[arg(long)]
    pub with_validation: bool,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ExportArgs {
    /// Id or name
    #[arg(required_unless_present = "all")]
    pub name: Option<String>,
    /// The name, if a kind stands before it
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    pub name_behind_kind: Option<String>,
    /// What it is
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(Kind::is_editable))]
    pub kind: &'static Kind,
    #[command(flatten)]
    pub version: Version,
    /// Write the whole environment into a new folder, a file for each thing, as `apply` takes it back
    #[arg(long, value_name = "DIR", conflicts_with_all = ["name", "kind", "format", "number"])]
    pub all: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct EditArgs {
    /// Id or name
    pub name: String,
    /// The name, if a kind stands before it
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    pub name_behind_kind: Option<String>,
    /// What it is
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(Kind::is_editable))]
    pub kind: &'static Kind,
}

/// Which text of a definition is meant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::Args)]
pub(crate) struct Version {
    /// Spelling to write
    #[arg(long, value_name = "SPELLING", value_enum, default_value_t = Spelling::Tidegate)]
    pub format: Spelling,
    /// Deployment instead of the draft
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub number: u64,
}

impl Version {
    /// The draft in Tidegate's own spelling.
    pub(crate) const DRAFT: Self = Self {
        format: Spelling::Tidegate,
        number: 0,
    };
}

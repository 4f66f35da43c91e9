//! Arguments of `import` and `export`.

use std::path::PathBuf;

use super::command::FormatArgument;
use crate::commands::{client::Kind, kinds};

#[derive(Debug, clap::Args)]
pub(crate) struct ImportArgs {
    /// OpenAPI 3, Swagger 2.0, WSDL 1.1 or AsyncAPI 2 or 3 document, or - for standard input
    pub file: PathBuf,
    /// Update the draft of this API from the document, and show the difference
    #[arg(long, value_name = "API")]
    pub update: Option<String>,
    /// Context path of the API; defaults to the path of an OpenAPI server, or to the name
    #[arg(long, value_name = "PATH")]
    pub context_path: Option<String>,
    /// Upstream URL, or broker as in kafka://host:9092; defaults to the servers in the document
    #[arg(long, value_name = "URL")]
    pub target: Option<String>,
    /// Add an empty flow for each path and method
    #[arg(long)]
    pub with_flows: bool,
    /// Validate requests or published messages against the document, and log responses that differ
    #[arg(long)]
    pub with_validation: bool,
    #[command(flatten)]
    pub documentation: Documentation,
    /// Import with the defaults of tidegate/v2, as without this option
    #[arg(long = "edition", id = "edition", hide = true, value_parser = ["v2"])]
    _edition: Option<String>,
    /// Check the document and show the result, without storing anything
    #[arg(long)]
    pub dry_run: bool,
}

/// Whether an imported API gets a page.
#[derive(Debug, clap::Args)]
pub(crate) struct Documentation {
    /// Keep an OpenAPI document as a page of the API, which is scored with it
    #[arg(long)]
    with_documentation: bool,
    /// Create no page for a WSDL or AsyncAPI document
    #[arg(long, conflicts_with = "with_documentation")]
    without_documentation: bool,
}

impl Documentation {
    /// Returns `None` for the default of the document's format.
    pub(crate) fn choice(&self) -> Option<bool> {
        (self.with_documentation || self.without_documentation).then_some(self.with_documentation)
    }
}

#[derive(Debug, clap::Args)]
pub(crate) struct ExportArgs {
    /// ID or name
    #[arg(required_unless_present = "all")]
    pub name: Option<String>,
    /// Name, if the first argument is a kind
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    pub name_behind_kind: Option<String>,
    /// Resource kind
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(Kind::is_editable))]
    pub kind: &'static Kind,
    /// Definition format; defaults to tidegate/v2, or to tidegate/v1 for an object that it would reject
    #[arg(long, value_name = "FORMAT", value_enum)]
    pub format: Option<FormatArgument>,
    /// Export this deployment instead of the draft
    #[arg(long, default_value_t = 0, hide_default_value = true)]
    pub number: u64,
    /// Parts of an API to leave out
    #[arg(long, value_name = "PARTS", value_delimiter = ',', ignore_case = true, conflicts_with = "all",
        value_parser = ["groups", "media", "members", "metadata", "pages", "plans"])]
    pub exclude: Vec<String>,
    /// Export the whole environment to a new directory, one file per resource, ready for `apply`
    #[arg(long, value_name = "DIR", conflicts_with_all = ["name", "kind", "number"])]
    pub all: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct EditArgs {
    /// ID or name
    pub name: String,
    /// Name, if the first argument is a kind
    #[arg(hide = true, value_name = "NAME", conflicts_with = "kind")]
    pub name_behind_kind: Option<String>,
    /// Resource kind
    #[arg(long, short, value_name = "KIND", default_value = "api", value_parser = kinds::parser(Kind::is_editable))]
    pub kind: &'static Kind,
    /// Edit as tidegate/v2 even if that drops unknown fields
    #[arg(long, hide = true, value_parser = ["v2"])]
    pub edition: Option<String>,
    /// Show what it would break, and change nothing
    #[arg(long)]
    pub dry_run: bool,
    /// Accept a breaking change
    #[arg(long)]
    pub allow_breaking: bool,
}

/// Format and version of the definition to export.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Version {
    pub format: FormatArgument,
    /// The number of a deployment, or 0 for the draft.
    pub number: u64,
}

impl Version {
    /// The draft as it is stored, in `tidegate/v1`.
    pub(crate) const DRAFT: Self = Self {
        format: FormatArgument::Tidegate,
        number: 0,
    };
}

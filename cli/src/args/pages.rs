//! The arguments of `page`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use tidegate_proto::admin::v1::PageRevision;

#[derive(Debug, Subcommand)]
pub(crate) enum PageCommand {
    /// Store a folder of Markdown, AsciiDoc, OpenAPI and AsyncAPI files as published pages, with their images
    Apply(PageFolder),
    /// Store one file as a page, or replace the content of the page of this name
    Upload(PageUpload),
    /// List the pages of an API or of the portal as a tree
    List {
        /// ID or name of the API; without it, the pages of the portal
        #[arg(long)]
        api: Option<String>,
    },
    /// Print the source of a page
    Show {
        /// ID or name of the page
        page: String,
        /// An earlier revision
        #[arg(long, value_parser = clap::value_parser!(u64).range(1..))]
        revision: Option<u64>,
        /// A translation, such as fr
        #[arg(long)]
        language: Option<String>,
    },
    /// Show a page or folder in the portal
    Publish {
        /// ID or name of the page
        page: String,
    },
    /// Hide a page or folder from the portal
    Unpublish {
        /// ID or name of the page
        page: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct PageFolder {
    /// The folder
    pub folder: PathBuf,
    /// ID or name of the API; without it, the pages of the portal
    #[arg(long)]
    pub api: Option<String>,
    /// Delete the pages of files that are no longer in the folder
    #[arg(long)]
    pub prune: bool,
    /// Report the outcomes, and store nothing
    #[arg(long)]
    pub dry_run: bool,
}

#[derive(Debug, Args)]
pub(crate) struct PageUpload {
    /// Name of the page, unique in the environment
    pub name: String,
    /// A .md or .adoc file, or OpenAPI or AsyncAPI in YAML or JSON; - reads those from standard input
    pub file: PathBuf,
    /// ID or name of the API; without it, a new page belongs to the portal
    #[arg(long)]
    pub api: Option<String>,
    /// The title that readers see, instead of the name
    #[arg(long)]
    pub title: Option<String>,
    /// ID or name of its folder
    #[arg(long, value_name = "FOLDER")]
    pub parent: Option<String>,
    /// Show it in the portal
    #[arg(long)]
    pub publish: bool,
    /// Make it the home page
    #[arg(long)]
    pub homepage: bool,
}

/// Parses `PAGE@REVISION`.
pub(super) fn page_revision(text: &str) -> Result<PageRevision, &'static str> {
    let parts = text
        .rsplit_once('@')
        .and_then(|(page, revision)| Some((page.to_owned(), revision.parse().ok()?)));
    let (page_id, revision) =
        parts.ok_or("expected the ID or name of a page and its revision, such as Terms@2")?;
    Ok(PageRevision { page_id, revision })
}
